// Package view reads the keyed state in checkpoints and savepoints, for people and programs that
// want to inspect it.
//
// A lookup reads the files that may have the key in place. A dump goes through one subtask after
// the other. Nothing here touches the tables of a running job.
//
// A step keeps its state in tables, which verb.TableSpec describes. A table has one entry for each
// record key (verb.RecordKeys), several for each (CompositeKeys), one for each key group
// (GroupKey), or entries that each hold data of many record keys (MixedKeys). A blueprint is the
// plan that a checkpoint stores. The stage Rows of an operator or a source stores its table of
// results.
//
// The type View is unrelated to the views of a SQL script. Those are names by which a user can ask
// for state; see script.go.
package view
