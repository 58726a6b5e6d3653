// Package compat runs released binaries together with the working tree. Package stored, beside
// it, only restores fixtures: jobs whose state and topics a release has written. This package
// records those fixtures, and has the checks that need the released binary itself.
//
// The tests build the releases from the git history, so they need a full clone. They keep the
// binaries in ~/.cache/weir. Each test runs with the newest release that suits it, and LONG=1 adds
// all others, except to the rolls:
//
//	make integration-compat
//
// The tests observe both versions from outside and do not depend on the layout of the packages.
//
//	peer protocol                    a roll of three instances under load
//	a kill during the upgrade        the current binary, at a failpoint, with each kind of job
//	the way back                     the released binary, from the savepoint of an upgrade
//	upgrade and rollback records     weir upgrade and weir rollback with the released binary
//	SQL jobs and their EXPLAIN       testdata/sql, restarted and rolled
//	JSON of commands and of views    both binaries, reading the same store and broker
//
// A difference that breaks no user goes into testdata/accepted.txt with its reason.
//
// # Recording
//
// The directories of ../stored/testdata are the list of releases. TestRecordFixtures adds the
// commit in the variable RELEASE, which then counts as having all features of its predecessor. For
// a known release, it replaces the fixtures of the subtests that you select:
//
//	RELEASE=be179e9 make t P=./tests/released/compat RUN=TestRecordFixtures/journal TAGS=integration
//
// Each function record* runs a job until it is in the state that the fixture should capture, and
// checks that. The type recording does the rest. It refuses an output topic whose results would be
// the same after a loss of the state, because that could not show a broken restore. A fixture has
// its own copy of the job and the input, so later edits here do not change it.
//
// # Adding a query
//
// Add it to a script of testdata/sql, and declare its output without WITH:
//
//	CREATE TABLE counts (k INT PRIMARY KEY, n BIGINT);
//	INSERT INTO counts SELECT k, COUNT(*) FROM orders GROUP BY k;
//
// The fixtures have it from the next recording on. If older releases cannot run it, start a new
// script and list that in release.scripts. TestSQLJobsCoverTheLowering fails if the newest release
// has a statement in sql/lower that no script reaches, and that writes a source, an
// operator, a sink or one of their YAML keys. testdata/lowering/unreachable.txt has the exceptions.
//
// # Adding a kind of state
//
// A verb is what an operator does, such as aggregate or join. TestStateOfEveryVerbContinues has a
// release run testdata/verbs.yaml, which must store every kind of state that the working tree has.
// A new kind fails that test, because no release can write it.
//
// Until one can, cover it with a golden file in tests/offline/oracle/testdata. That JSON file holds
// a pipeline, its input, a checkpoint from the middle of the input, and the results that must
// follow. TestStoredStateContinues in that package restores it. Add an operator with the new state
// to storedPipeline and storedSinks there, add the new file to the test's list, and write it:
//
//	WEIR_WRITE_STATE=testdata/FILE make t P=./tests/offline/oracle RUN=StoredStateContinues
//
// Then copy the finding of the failed test to testdata/accepted.txt here, and name the golden file
// as its reason.
//
// After the next release, add a file of operators like testdata/verbs_third.yaml to
// release.operators, which adds them to verbs.yaml. Then record that release's fixtures of this job
// again:
//
//	RELEASE=COMMIT make t P=./tests/released/compat RUN=TestRecordFixtures/verbs TAGS=integration
//
// Other stored data needs a function record* and a line in TestRecordFixtures.
package compat
