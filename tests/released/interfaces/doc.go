// Package interfaces checks that the working tree keeps the interface of each release. It compares
// the working tree with files in testdata/releases/COMMIT, so it builds no release and needs no git
// history:
//
//	make t P=./tests/released/interfaces TAGS=integration
//
// The tag adds the test of the Python SDK, which needs python3. It also adds the recorder,
// TestRecord, which writes the files of a release.
//
// # What is compared
//
//	api.txt            TestReleasedGoAPIIsKept
//	                   exported Go names, also those of the helper packages in tests, and the fields
//	                   and methods of the internal types that they reach; see the program apicheck
//	names.txt          TestReleasedInterfaceIsKept
//	                   commands, flags, configuration keys, pipeline keys, routes, JSON fields and
//	                   metrics; see internal/probe
//	json_tags.txt      TestReleasedJSONTagsAreKept
//	                   the JSON fields that commands print
//	expressions.tsv    TestReleasedExpressionsKeepTheirResults
//	                   the value of an example of each expression function
//	sql_functions.tsv  TestReleasedSQLFunctionsKeepTheirResults
//	                   the same for the operators and functions of SQL
//	companions.txt     TestReleasedSDKsAndChartAreKept
//	                   the TypeScript SDK, the OpenAPI documents, and the values of the Helm chart
//	python.txt         TestReleasedPythonSDKIsKept
//	                   the classes, members and parameters of the Python SDK
//	examples.txt       TestReleasedPipelinesStayValid, TestReleasedProgramsCompile
//	                   the examples and starter files, their test files, and their Go programs
//
// Stored state, the peer protocol and the replies of a running job have their tests in the other
// directories of tests/released.
//
// # If a test fails
//
// Most findings name something that a release has and the working tree has lost or changed. A hidden
// flag or command counts as removed. Restore the name: a type that has moved leaves an alias, and a
// renamed function leaves one that calls it.
//
// Additions pass, with one exception. TestOnlyPackagesForUsersGainNames finds a new Go name or
// method in a public package that docs/reference/versions.md does not list for users. Every later
// release would have to keep that name. Declare it in an internal package instead. If it must cross
// the public package, make it part of a type of the internal one.
//
// If the difference breaks no user, as with a higher format version, copy the finding into
// testdata/accepted.txt and write the reason above it. Never edit the files of a release.
//
// A new route needs a request in internal/probe, or the next release is stored without it.
//
// # Adding a release
//
// "make add-release COMMIT=abc1234" runs the recorder, which needs the commit in the git history:
//
//	RELEASE=abc1234 make t P=./tests/released/interfaces RUN=TestRecord TAGS=integration
//
// Commit the new directory. The tests find it without a change of their code. If you extend what is
// observed, record the releases again in the same way, and check that their files only gain lines.
package interfaces
