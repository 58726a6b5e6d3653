package stage

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An edit can add, remove or reorder the columns of the rows that a stage has stored. The functions
// in this file convert the stage's entries and its waiting records to the new columns.

// Reshaped implements keyed.Reshaper. It returns nil, which means that the rows cannot be
// converted, for all stages but Order (which sorts by time) and Rows. The stage Merge, for example,
// holds the results of a foreign-key join. Their columns change only with the select of that join,
// and the rows must then be computed again.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	if s.Kind != Order && s.Kind != Rows {
		return nil
	}
	reshaped := *s
	reshaped.Values = inputs[0].To
	return &reshaped
}

// Reshape implements keyed.Reshaper. It also handles the stage Merge, although Reshaped refuses that
// for an edit: package released calls Reshape directly, to convert the rows of an earlier plan
// version.
func (s *State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	in := inputs[0]
	if s.Kind == Merge {
		return ReshapeUpdates(in).Migration(func(e verb.Entry) ([]byte, error) { return reshapeOwners(in, e.Value) })
	}
	// A waiting record holds either a single row, or a change with an old and a new row.
	buffered := func(r *record.Record) ([]byte, error) { return in.Records(s.Changes || r.Side == ChangeSide)(r) }
	return keyed.Rewrite(buffered).Migration(eachRow(in.Row))
}

// RewriteRows returns the migration that converts the rows of the stage Rows after an operator.
func RewriteRows(convert func(row []byte) ([]byte, error)) verb.Migration {
	buffered := keyed.Rewrite(func(r *record.Record) ([]byte, error) { return convert(r.Value) })
	return buffered.Migration(eachRow(convert))
}

// ReshapeUpdates returns the conversion of the records for the stage Merge.
func ReshapeUpdates(in *keyed.Reshaping) keyed.Rewrite {
	return func(r *record.Record) ([]byte, error) {
		u, err := readUpdate(r.Value)
		if err == nil {
			u.Row, err = in.Row(u.Row)
		}
		return u.Append(nil), err
	}
}

// reshapeOwners converts the rows in an entry of the stage Merge; see owners.go.
func reshapeOwners(in *keyed.Reshaping, stored []byte) ([]byte, error) {
	var o owners
	err := o.read(stored)
	for _, list := range [][]Update{o.live, o.final} {
		for i := 0; i < len(list) && err == nil; i++ {
			list[i].Row, err = in.Row(list[i].Row)
		}
	}
	return o.append(nil), err
}

// eachRow returns the function that converts the rows in an entry of rowsTable. It leaves the
// entries of other tables unchanged. The caller converts the queue of waiting records separately.
func eachRow(convert func(row []byte) ([]byte, error)) func(verb.Entry) ([]byte, error) {
	reader := newRowReader()
	return func(e verb.Entry) ([]byte, error) {
		stored, isRow, err := reader.next(e)
		if !isRow {
			return e.Value, err
		}
		if err == nil && stored.row != nil {
			stored.row, err = convert(stored.row)
		}
		// The row that the readers have is stored separately only while further changes are
		// pending.
		if err == nil && stored.pending && stored.emitted != nil {
			stored.emitted, err = convert(stored.emitted)
		}
		return stored.append(nil), err
	}
}

// CopyRows returns the migration that fills a stage Rows downstream from the entries of this one.
// It copies the rows that were emitted, since only those have gone downstream. convert does what
// the steps between the two stages do to a row, and returns nil if they drop it.
func CopyRows(convert func(*record.Record) ([]byte, error)) verb.Migration {
	reader := newRowReader()
	return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) {
		stored, _, err := reader.next(e)
		if err != nil || stored.emitted == nil {
			return nil, false, err
		}

		stored.pending, stored.parts = false, nil
		stored.row, err = convert(&record.Record{Key: e.Key, Value: stored.emitted, Source: -1})
		return stored.append(nil), stored.row != nil, err
	}}
}
