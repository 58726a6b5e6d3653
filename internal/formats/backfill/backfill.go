// Package backfill describes the work of computing new and changed readers from stored tables.
//
// The comparison of two pipelines decides on a [Work]. Checkpoints store it until it is done, and
// the coordinator sends it to the workers. Each worker derives a [Scan] for each table from it.
package backfill

import "slices"

// Version is the version of Work, and of the state that tables keep during a backfill.
const Version = 1

// SecondVersion marks a Work with one of these additions. A reader may have windows, or be an operator
// without state that stores the positions of a ranking. A table may list keys for which it has no
// entry, and retired keys. A reader may have saved the places of the rows that share a key.
const SecondVersion = 2

// Work is a backfill. Blueprints store it as JSON.
type Work struct {
	Version int `json:"version"`
	// Tables are the stages whose rows are scanned, such as customers.rows.
	Tables []string `json:"tables"`
	// Readers are the operators whose state is computed from those rows.
	Readers []string `json:"readers,omitempty"`
	// Changed are the stateless operators on the way that have not processed the rows before.
	Changed []string `json:"changed,omitempty"`
	Sinks   []Sink   `json:"sinks,omitempty"`
}

// Sink is an input of a sink that receives all rows of its table.
type Sink struct {
	Name string `json:"name"`
	From string `json:"from"`
	// Tombstones is true if the topic may have rows that the sink no longer writes.
	Tombstones bool `json:"tombstones,omitempty"`
	// Within is the last unchanged operator that all former rows of the topic have passed, or "".
	// A key whose row does not pass it gets no tombstone.
	Within string `json:"within,omitempty"`
	Guard  Guard  `json:"guard,omitzero"`
}

// Guard limits tombstones to keys in the notation of the new rows; see package notation.
type Guard struct {
	On bool `json:"on"`
	// Example is a key in that notation, or "" if the types do not tell. It serves a subtask that has no row.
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

// Route leads the scanned rows to the readers that need them, and past all others.
type Route struct {
	// Step is the index of a step in the chain of the table.
	Step int
	// Next continues the route downstream of a stateless step. It is empty for the first step of a
	// reader, whose results take their usual way.
	Next []Route
	// Repeats is true if the step has already applied on_error to these rows.
	Repeats bool
	// Tombstones is true if the step needs a deletion for each scanned key that has no row here.
	Tombstones bool
	// Within names an earlier step of the route, which all rows that the topic has so far have
	// passed. See Sink.Within.
	Within string
	Guard  Guard
	// Sink is the name of the sink that the step belongs to, or "".
	Sink string
}
