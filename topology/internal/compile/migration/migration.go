// Package migration runs and combines the migrations that verbs provide for their stored entries.
//
// A verb.Migration is a set of optional callbacks that rewrite state entry by entry, for example to
// add an empty sum beside each stored count. One restore may need several in a row: first from an
// older layout, and then for the edit. [Chain] joins them.
package migration

import "github.com/weirstream/weir/topology/verb"

// Error means that a stored value cannot be migrated.
type Error struct{ Cause error }

// Error returns the text of the cause.
func (e *Error) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// Apply emits the migrated entry, unless m drops it. An entry belongs to one named table of the
// step's state. Targets, or else Renamed, can send it to other tables, and Apply then emits it once
// for each.
func Apply(m verb.Migration, e verb.Entry, emit func(verb.Entry) error) error {
	if m.Value != nil {
		value, keep, err := m.Value(e)
		if err != nil {
			return &Error{Cause: err}
		}
		e.Value = value
		if !keep {
			return nil
		}
	}
	names, renamed := m.Renamed[e.Table]
	if m.Targets != nil {
		if targets := m.Targets(e.Table); targets != nil {
			names, renamed = targets, true
		}
	}
	if !renamed {
		return emit(e)
	}
	for _, e.Table = range names {
		if err := emit(e); err != nil {
			return err
		}
	}
	return nil
}

// Finish emits the entries that m adds after the last stored one.
func Finish(m verb.Migration, emit func(verb.Entry) error) error {
	if m.Finish == nil {
		return nil
	}
	return m.Finish(emit)
}

// OfferScratch gives m a directory for its temporary files.
func OfferScratch(m verb.Migration, dir string) {
	if m.Scratch != nil {
		m.Scratch(dir)
	}
}

// Chain returns the migration that applies second to the results of first. Both must have Value,
// and only second may have Initial, Renamed and Targets. Initial gives each key group a first value
// in a new table. The entries that first adds in Finish pass through second too.
func Chain(first, second verb.Migration) verb.Migration {
	return verb.Migration{
		Initial: second.Initial, Renamed: second.Renamed, Targets: second.Targets,
		Scratch: func(dir string) {
			OfferScratch(first, dir)
			OfferScratch(second, dir)
		},
		Value: func(e verb.Entry) (_ []byte, keep bool, err error) {
			e.Value, keep, err = first.Value(e)
			if err != nil || !keep {
				return nil, false, err
			}
			return second.Value(e)
		},
		Finish: func(emit func(verb.Entry) error) error {
			if err := Finish(first, func(e verb.Entry) error { return Apply(second, e, emit) }); err != nil {
				return err
			}
			return Finish(second, emit)
		},
	}
}
