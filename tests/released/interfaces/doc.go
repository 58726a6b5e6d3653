// Package interfaces checks that a program which follows the manual keeps working. It compares the
// working tree with a recording of what the manual shows, in testdata/recorded:
//
//	make t P=./tests/released/interfaces TAGS=integration
//
// The tag adds the test of the Python SDK, which needs python3. The recording has these files:
//
//	api.txt            the exported names of the Go packages for users, with their types
//	names.txt          commands, flags, configuration keys, pipeline keys, routes, JSON fields and
//	                   metrics; see internal/probe
//	json_tags.txt      the JSON fields that commands print
//	expressions.tsv    the value of an example of each expression function
//	sql_functions.tsv  the same for the operators and functions of SQL
//	companions.txt     the TypeScript SDK, the OpenAPI documents, and the values of the Helm chart
//	python.txt         the classes, members and parameters of the Python SDK
//	examples.txt       the examples and starter files, their test files, and their Go programs
//
// Stored state, the peer protocol and the replies of a running job have their tests in the other
// directories of tests/released.
//
// # If a test fails
//
// A finding names something that the working tree has lost or changed. A hidden flag or command
// counts as removed, and additions pass. Undo the change, unless users gain from it. If they do,
// write its step into CHANGELOG.md, and replace the recording in the same commit:
//
//	make record-interfaces
//
// Each release does that too, so that its additions are kept. A new route needs a request in
// internal/probe, or the recording lacks it.
package interfaces
