// Package advice tests the runbook and Weir's messages by following them. Each test meets a trouble,
// does what the advice says, and checks the rows.
//
// A test takes its commands and options from the text of the advice, so it also follows an edited
// text. Where the advice is a sentence, the test quotes it, and fails once the sentence is gone.
// The commands run as printed, in a directory with the file job.sql. LOG=1 prints their output.
//
// A test of a runbook entry begins with follow, and a test of a message with asUser.
// TestEachRunbookEntryIsFollowed fails for an entry without a test.
package advice
