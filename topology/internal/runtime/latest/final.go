package latest

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A final change declares that a row will not change again, so its state can be removed. But
// suppose that row B replaces row A under the same key, and that they come from different subtasks.
// B and its final change can then arrive before the changes of A. If the key were removed at once, the
// deletion of A would find no row left, and would delete the key from a sink, although B is its
// result. So a key whose rows are all final stays until the watermark has passed their final changes.

// waitEntry is the key of the index entry with the greatest time of a final change; see rows.go.
const waitEntry = 'w'

// TimeUse tells how a verb that uses this package uses time. It needs timers only if rows of its
// input can become final.
func TimeUse(c *verb.Compiler) verb.TimeUse {
	if c.In.Final {
		return verb.OnArrivalWithExpiry
	}
	return verb.OnArrival
}

// awaitWatermark sets the timer of a key whose rows are all final.
func (o *operator) awaitWatermark(c *keyed.Call) error {
	at, err := o.rows.endOfWait()
	if err != nil {
		return err
	}
	return c.SetTimer(at, nil)
}

// Timer implements keyed.Handler. It removes a key whose rows are all final. It does nothing if a
// later final change has extended the wait, if the key is gone, or if the key has meanwhile received
// a row that can change.
func (o *operator) Timer(c *keyed.Call, _ []byte) error {
	o.rows.group, o.rows.key = c.Group, c.Key
	if at, err := o.rows.endOfWait(); err != nil || at > c.Time {
		return step.Fatal(err)
	}

	stored, open, err := o.rows.last()
	if err != nil || stored == nil || open > 0 {
		return step.Fatal(err)
	}
	return step.Fatal(o.end(c, stored))
}

// end makes the result of the key final, and removes the key.
func (o *operator) end(c *keyed.Call, stored []byte) (err error) {
	// A result that is held for a replacement (replacements.go) must precede the final change.
	if err := o.replacing.release(c); err != nil {
		return err
	}

	// The record that declares the result final also carries that result. After a rollback, a binary
	// that does not know FinalSide may find the record in a checkpoint. It takes the record for a
	// harmless update to the same row. Without a value, it would be a deletion.
	final := c.Blank()
	if final.Value, err = o.form.Result(c, stored); err != nil {
		return err
	}

	c.EmitTo(keyed.FinalSide, final)
	return o.rows.forget()
}

// endOfWait returns the time that the watermark must pass before the key is removed. It is stored
// under waitEntry in the key's index. Without that entry, the key need not wait, and the result is
// the earliest time after record.Beginning, which package keyed uses for its held records.
func (s *rows) endOfWait() (int64, error) {
	value, found, err := s.index().Get([]byte{waitEntry})
	switch {
	case err != nil || !found:
		return record.Beginning + 1, err
	case len(value) != timeBytes:
		return 0, errCorrupt
	}
	return record.ReadTime(value), nil
}

// waitUntil raises the result of endOfWait to at.
func (s *rows) waitUntil(at int64) error {
	if end, err := s.endOfWait(); err != nil || end >= at {
		return err
	}
	return s.index().PutNext(btree.Entry{Key: []byte{waitEntry}, Value: record.AppendTime(nil, at)})
}
