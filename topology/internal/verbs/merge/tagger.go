package merge

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// The verb merge combines several inputs into one table, as UNION ALL does. Rows of different
// inputs may have equal keys, and the records of a stream have no identity at all. So a step after
// each input gives its rows keys that begin with the input's tag.

// Tagger is the step.Func for one input. It turns the input's records into plain rows and tombstones,
// and gives them these keys:
//
//	[tag, key]                    a row of a table
//	[tag, partition, offset, 1]   a record of a stream
//	[tag, key, timestamp, 1]      a record that has no offset, such as the result of a window
type Tagger struct {
	Tag string
	// Table is true if the input is a table.
	Table bool

	key []byte
}

// firstNumber ends the key of a record of a stream. The key of a table's row never ends like that,
// because no result of change.AppendKey ends with a digit. So the ending tells the two apart.
const firstNumber = "1]"

// cutNumber returns a key of the Tagger without its ending firstNumber. found is false for the key
// of a table's row.
func cutNumber(key []byte) (prefix []byte, found bool) {
	return bytes.CutSuffix(key, []byte(firstNumber))
}

// Apply implements step.Func. A change of a table becomes its new row, or a tombstone if it deletes
// the row. A final change, which says that the row can no longer change, keeps that meaning through
// keyed.FinalSide. A tombstone of a stream is dropped.
func (t *Tagger) Apply(b *record.Batch, r *record.Record) (keep bool, err error) {
	t.key = append(lazyjson.AppendQuoted(append(t.key[:0], '['), []byte(t.Tag)), ',')
	switch {
	case t.Table:
		t.key = append(change.AppendKey(t.key, r.Key), ']')
		if change.IsFinal(r.Value) {
			r.Side = keyed.FinalSide
		}
		_, r.Value, err = change.Rows(r.Value)
	case r.Value == nil:
		return false, nil
	case r.Offset >= 0:
		t.key = fmt.Appendf(t.key, "%d,%d,%s", r.Partition, r.Offset, firstNumber)
	default:
		t.key = fmt.Appendf(change.AppendKey(t.key, r.Key), ",%d,%s", r.Timestamp, firstNumber)
	}
	r.Key, r.Group = format.Copy(b, t.key), record.NoGroup
	return err == nil, err
}
