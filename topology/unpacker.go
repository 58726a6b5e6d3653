package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/verb"
)

// Some steps store no entries of their own, because the state of another step has the same data.
// This file lets code that reads a checkpoint derive the missing entries. There are two cases:
//
//   - A top, the verb that keeps the first N rows of each key, can pack those rows into one entry,
//     called a list. The table of its results then stores nothing. See Unpacker.
//   - A star stores the rows of its common table, the facts, in one step only. The stages between
//     its joins store nothing. See Unfolder.

// Unpacker makes the entries of one table of a step from the packed lists of a top. One goroutine
// uses it.
type Unpacker interface {
	// Tables returns the names of two state tables: that of the top, which has the lists, and that
	// of the step, whose entries Rows derives from them.
	Tables() (lists, rows string)
	// ListOf returns the key of the list from which the entries of a record key are made.
	ListOf(key []byte) []byte
	// Rows visits the entries that one list stands for.
	Rows(list verb.Entry, visit func(verb.Entry) error) error
}

// UnpackerOf returns the Unpacker of a step in a checkpoint with the given number of key groups,
// and the operator that has the lists. The Unpacker is nil if the entries of the step can be read
// directly.
func UnpackerOf(stored *Blueprint, step string, groups int) (_ Unpacker, operator string, err error) {
	unpacker, operator, err := released.Unpacker(stored, step, groups)
	if unpacker == nil {
		return nil, "", err
	}
	return unpacker, operator, nil
}

// Unfolder visits the entries of a step, which it makes from those of another step with the same keys.
type Unfolder func(stored verb.Scan, visit func(verb.Entry) error) error

// UnfolderOf returns the Unfolder of a stage that a star join has not stored, and home, the step that
// stores the facts, whose entries the Unfolder needs. It returns nil for any other step.
func UnfolderOf(stored *Blueprint, step string) (_ Unfolder, home string) {
	l := stored.StarOf(step)
	if !l.Omits(step) {
		return nil, ""
	}
	unfold := func(facts verb.Scan, visit func(verb.Entry) error) error { return l.OmittedEntries(step, facts)(visit) }
	return unfold, l.Home()
}
