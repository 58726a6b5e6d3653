package stage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// NewSequence explains the purpose of the stage Sequence. Records are sorted by their due times. If
// those are equal, their origins decide: the input records that they come from.

// latestTable has the position of each key's last row, until the watermark has passed it. A position
// is the due time as record.AppendTime writes it, the origin, and a big-endian uint64. That number
// counts the later rows that share the time and the origin.
const latestTable = "latest"

const timeSize, countSize = 8, 8

var errCorruptPosition = step.Fatal(errors.New("the stored position of a row is corrupt"))

func renderLatest(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	if len(e.Value) < timeSize+countSize {
		return verb.Rendered{}, errCorruptPosition
	}
	return verb.Rendered{JSON: fmt.Appendf(nil, `{"due":%q}`, eventtime.Format(record.ReadTime(e.Value)))}, nil
}

// sequence is the handler of the stage Sequence.
type sequence struct {
	table    verb.Table
	group    func(*record.Record) record.KeyGroup
	stamps   record.Stamps
	position []byte
}

// NewSequence returns the operator of the stage Sequence.
//
// With order: arrival, an aggregate may count a record of 10:00 after one of 10:05. An operator
// downstream sorts by time, and would take the row of 10:05 for the newer one. The stage therefore
// moves a row after the previous row of its key, which raises its event time if necessary.
//
// With ctx.Merges, an earlier step holds rows back, and emits only the last one of each key between
// two barriers. No operator sorts those rows, but their times become Kafka timestamps, which must
// not decrease either. The watermark can pass a row while it is held back, so it does not show that
// no earlier row will come. The stage then remembers a key until the watermark of a barrier has
// passed it.
func NewSequence(ctx *verb.Context) (verb.Operator, error) {
	table, err := ctx.Table(latestTable)
	if err != nil {
		return nil, err
	}
	return keyed.New(ctx, keyed.Options{TimersLag: ctx.Merges}, &sequence{table: table, group: ctx.Group})
}

// latest returns the position of the key's last row, or nil.
func (h *sequence) latest(c *keyed.Call) ([]byte, error) {
	stored, found, err := h.table.Get(c.Group, c.Key)
	switch {
	case err != nil || !found:
		return nil, err
	case len(stored) < timeSize+countSize:
		return nil, errCorruptPosition
	}
	return stored, nil
}

// Record implements keyed.Handler. It gives r a position after that of the previous row of its key,
// and passes it on. If the position of r is not greater, r gets the previous one with the count
// raised by one. The first row of a key sets the timer that forgets the key.
func (h *sequence) Record(c *keyed.Call, r *record.Record) error {
	latest, err := h.latest(c)
	if err != nil {
		return err
	}

	at := c.Time
	// A record is carried if it was buffered when an edit changed where its source takes its time
	// from. A special due time marks it for the later steps, and must be kept; see keyed/carried.go.
	if c.Carried() {
		at = r.Due()
	}
	h.position = binary.BigEndian.AppendUint64(c.Origin(record.AppendTime(h.position[:0], at)), 0)
	if bytes.Compare(h.position, latest) <= 0 {
		end := len(latest) - countSize
		h.position = binary.BigEndian.AppendUint64(append(h.position[:0], latest[:end]...),
			binary.BigEndian.Uint64(latest[end:])+1)
	}
	due := record.ReadTime(h.position)
	// If the row has moved to a later due time, its event time must follow. Otherwise the steps
	// downstream would take it for a late record.
	if due > c.Time {
		r.Timestamp = due
	}
	r.Stamp = h.stamps.New(due, h.position[timeSize:])
	c.Forward()
	if latest == nil {
		if err := c.SetTimer(due, nil); err != nil {
			return err
		}
	}
	return h.table.Put(c.Group, c.Key, h.position)
}

// Timer implements keyed.Handler. It forgets a key once every row to come is due after its last one.
func (h *sequence) Timer(c *keyed.Call, _ []byte) error {
	latest, err := h.latest(c)
	switch {
	case latest == nil:
		return err
	case record.ReadTime(latest) > c.Time:
		return c.SetTimer(record.ReadTime(latest), nil)
	}
	return h.table.Delete(c.Group, c.Key)
}

// SplitSequence converts the stored entries of a stage Sequence for a migration that replaces each
// key by several, which split returns. Each new key gets the old key's position, and a timer.
func SplitSequence(stored keyed.Entries, groups int, split func(key []byte) [][]byte) keyed.Entries {
	return func(visit func(verb.Entry) error) error {
		timers := keyed.NewTimerWriter(groups, visit)
		err := stored(func(e verb.Entry) error {
			if e.Table != latestTable {
				return nil
			}
			if len(e.Value) < timeSize+countSize {
				return errCorruptPosition
			}

			for _, key := range split(e.Key) {
				e.Group, e.Key = record.GroupOf(key, groups), key
				if err := visit(e); err != nil {
					return err
				}
				if err := timers.SetAt(record.ReadTime(e.Value), key, nil); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		return timers.Finish()
	}
}
