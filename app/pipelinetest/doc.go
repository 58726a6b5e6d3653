// Package pipelinetest runs the YAML tests of "weir test" on package offline.
//
// Load parses a file into tests, which are lists of steps. A run executes the steps and keeps what
// each output topic received between two expect steps. That outcome is compared with the
// expectations, or with the outcome of a run with crashes, or is written back into the file.
//
// The job reads the records of a step one at a time, in the order of the file. Results that depend
// on the order of arrival are therefore the same in every run. docs/sql/testing.md describes the
// format.
//
// A step here is a step of a test, such as send, advance, end or expect, and not a step of the
// plan. Actions are the steps other than expect. An expect step is implied if the file leaves it
// out at the end of a test, and then expects no records. A trial is a test that is ready to run;
// see run.go. A fault is an error in the test file, with its line. Parsing goes on after a fault,
// so that the user sees all of them at once.
package pipelinetest
