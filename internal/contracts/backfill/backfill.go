// Package backfill describes the work of computing new and changed readers from stored tables.
//
// A job stores all current rows of a table. After an edit of the pipeline, it can scan the table,
// which sends those rows downstream again. A reader is an operator that builds its state from such
// a scan. The manual calls this a recomputation. Package recompute plans it.
//
// The comparison of two pipelines decides on a [Work]. Checkpoints store it until it is done, and
// the coordinator sends it to the workers. Each worker derives a [Scan] for each table from it.
package backfill

import "slices"

// Version is the version of Work, and of the state that tables keep during a backfill.
const Version = 1

// SecondVersion is the version of a Work that uses a feature which the first version lacks. A
// release that knows only the first version refuses such a checkpoint. The features include:
//
//   - A reader has windows, or is a stateless operator that stores the positions of a ranking.
//   - A table lists keys for which it has no row, so that they can be deleted from a sink's topic.
//     Among them are retired keys: keys of the topic that no row can have any more (retired.go).
//   - A reader keeps the latest of the rows that share a key, and has saved the order in which they
//     changed, so that the same row wins after the backfill.
const SecondVersion = 2

// Work is a backfill. Checkpoints store it as JSON within the blueprint, the stored job graph.
type Work struct {
	Version int `json:"version"`
	// Tables are the stages whose rows are scanned, such as customers.rows.
	Tables []string `json:"tables"`
	// Readers are the operators whose state is computed from those rows.
	Readers []string `json:"readers,omitempty"`
	// Changed are the stateless operators downstream of the tables that have not processed the rows
	// before.
	Changed []string `json:"changed,omitempty"`
	Sinks   []Sink   `json:"sinks,omitempty"`
}

// Sink is an input of a sink that receives all rows of its table.
type Sink struct {
	// Name is the name of the sink, and From is that of its input.
	Name string `json:"name"`
	From string `json:"from"`
	// Tombstones is true if the topic may have rows that the sink no longer writes, as after a
	// filter was made stricter. A scanned key that gives no row then gets a tombstone.
	Tombstones bool `json:"tombstones,omitempty"`
	// Within limits those tombstones. It is the last operator before the sink that the edit has not
	// changed, and that all rows in the topic have passed, or "". A row that this operator drops
	// cannot be in the topic, so its key gets no tombstone.
	Within string `json:"within,omitempty"`
	Guard  Guard  `json:"guard,omitzero"`
}

// Guard limits tombstones to keys that are written in the same notation as those of the new rows,
// for example with a number unquoted. A database may take [7,1] and ["7",1] for one key, so a
// tombstone in an old notation could delete a new row. See package notation.
type Guard struct {
	On bool `json:"on"`
	// Example is a key in that notation, or "" if the types of the key's columns do not determine
	// the notation. A subtask learns the notation from its rows, and uses Example while it has
	// none.
	Example string `json:"example,omitempty"`
}

// Computes reports whether the operator is one of w.Readers. w may be nil.
func (w *Work) Computes(operator string) bool {
	return w != nil && slices.Contains(w.Readers, operator)
}

// Sink returns the entry for an input of a sink, or nil. w may be nil.
func (w *Work) Sink(name, from string) *Sink {
	if w == nil {
		return nil
	}
	if i := slices.IndexFunc(w.Sinks, func(s Sink) bool { return s.Name == name && s.From == from }); i >= 0 {
		return &w.Sinks[i]
	}
	return nil
}

// Scan is the part of a backfill that belongs to the step of one table.
type Scan struct {
	// Recomputed is true if the rows of the table are themselves being computed.
	Recomputed bool
	Routes     []Route
}

// Route is a tree of the steps that get the scanned rows. It leaves out the other steps downstream
// of the table, which have those rows already.
type Route struct {
	// Step is the index of a step in the chain of the table.
	Step int
	// Next continues the route downstream of a stateless step. It is empty for the first step of a
	// reader, whose results take their usual way.
	Next []Route
	// Repeats is true if the step has processed these rows before. Its errors are then ignored,
	// because on_error has been applied to them once.
	Repeats bool
	// Tombstones is true if the step needs a deletion for each scanned key for which no row reaches
	// it; see Sink.Tombstones.
	Tombstones bool
	// Within names the earlier step of the route that runs the operator Sink.Within.
	Within string
	Guard  Guard
	// Sink is the name of the sink that the step belongs to, or "".
	Sink string
}
