// Package view reads the keyed state in checkpoints and savepoints, for people and programs that
// want to inspect it.
//
// This package is part of Weir's implementation. Programs that embed Weir use package weir.
//
// A lookup reads the files that may have the key in place. A dump goes through one subtask after
// the other. Nothing here touches the tables of a running job.
package view
