package join

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// versions keeps the history of a table, so that a row lookup with at: as_of can find the row that
// was valid at an earlier time. Each key has a tree with its newest version first. A version is
// encoded as an insertion (package change), or as a change with no row at all for a delete.
type versions struct {
	tree *btree.Tree
	// history is the option join.history in milliseconds, and 0 for forever.
	history int64
}

// versionKey returns the key of the version that is valid from the given time. The bits of the time
// are inverted, so that later versions sort first.
func versionKey(from int64) []byte { return record.AppendTime(nil, ^from) }

func (v versions) of(c *keyed.Call) *btree.Tree { return v.tree.SelectKey(c.Group, c.Key, nil) }

// add stores the row that the key has from the time of the call on. row is nil for a delete. A timer
// removes the replaced version once join.history has passed.
func (v versions) add(c *keyed.Call, row []byte) error {
	key := versionKey(c.Time)
	if err := v.of(c).Put(btree.Entry{Key: key, Value: change.Append(nil, nil, row)}); err != nil || v.history == 0 {
		return err
	}
	return c.SetTimer(c.Time+v.history, append([]byte{versionExpires}, key...))
}

// at returns the row that was valid at a time, or nil. known is false if that row may have expired.
func (v versions) at(c *keyed.Call, time int64) (row []byte, known bool, err error) {
	known = v.history == 0 || time+v.history >= c.Time
	err = v.of(c).Scan(versionKey(time), func(e btree.Entry) (more bool, err error) {
		known = true
		_, row, err = change.Rows(bytes.Clone(e.Value))
		return false, err
	})
	return row, known, err
}

// expire removes the versions before the one with the given key, and that one too if it is a delete.
func (v versions) expire(c *keyed.Call, key []byte) error {
	if len(key) != timeSize {
		return errCorrupt
	}

	from := ^record.ReadTime(key)
	switch {
	case v.history == 0:
		return nil
	case from+v.history > c.Time: // an edit has raised join.history since the timer was set
		return c.Postpone(from + v.history)
	}

	row, _, err := v.at(c, from)
	if err != nil {
		return err
	}
	// The version itself stays, so the removal begins one millisecond earlier.
	if row != nil {
		from--
	}
	return v.of(c).DeleteRange(versionKey(from), nil)
}

func (s *State) appendVersion(dst []byte, e btree.Entry) ([]byte, error) {
	_, row, err := change.Rows(e.Value)
	if err != nil || len(e.Key) != timeSize {
		return nil, errCorrupt
	}

	dst = fmt.Appendf(dst, `{"from":%q,"right":`, eventtime.Format(^record.ReadTime(e.Key)))
	dst, err = s.Values[verb.Right].AppendJSON(dst, row)
	return append(dst, '}'), err
}
