package stage

import (
	"github.com/weirstream/weir/internal/formats/tablerow"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// ReadRows returns a function that takes the entries of the stage Rows, in the order of their
// tables. It visits the row, the deleted key or the waiting changes in each. The key of a visited
// row is valid only during the call. Package stored tests for this method.
func (s *State) ReadRows(visit func(tablerow.Row) error) func(verb.Entry) error {
	reader := newRowReader()
	return func(e verb.Entry) error {
		stored, isRow, err := reader.next(e)
		switch {
		case err != nil:
			return err
		case isRow:
			return s.visitRow(e.Key, &stored, visit)
		}
		return keyed.VisitWaiting(e, func(key []byte) error { return visit(tablerow.Row{Key: key, Unsettled: true}) })
	}
}

func (s *State) visitRow(key []byte, stored *storedRow, visit func(tablerow.Row) error) (err error) {
	row := tablerow.Row{
		Key: key, Version: tablerow.Version{Partition: stored.number(), Offset: stored.offset, Time: stored.due},
	}
	if stored.row != nil {
		if row.JSON, err = s.Values.AppendJSON(nil, stored.row); err != nil {
			return err
		}
	}
	return visit(row)
}
