package retry

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// The names of the tables. They have no format version of their own: the field Form of managed.State
// covers their encoding too.
const headTable, eventTable, scheduleTable = "retry", "waiting", "retry_times"

var errCorrupt = step.Fatal(errors.New("the stored events of a key that waits for a retry are corrupt"))

// head describes a key whose events wait for a retry. It is stored as a varint for each number,
// followed by the reason.
type head struct {
	// The events have the sequence numbers [first, end), and bytes is their size.
	first, end, bytes int64
	// tries counts the failures of the next event, and next is the wall-clock time of its next try.
	tries, next int64
	// hold is the time of the last event that was tried. No result of the key is due before it.
	hold   int64
	reason string
}

func (h *head) numbers() [6]*int64 {
	return [...]*int64{&h.first, &h.end, &h.bytes, &h.tries, &h.next, &h.hold}
}

func (h *head) appendTo(dst []byte) []byte {
	for _, number := range h.numbers() {
		dst = binary.AppendVarint(dst, *number)
	}
	return append(dst, h.reason...)
}

// decodeHead reads what head.appendTo has written. A held key has at least one event, so a head
// with an empty range is corrupt.
func decodeHead(stored []byte) (h head, err error) {
	for _, number := range h.numbers() {
		value, size := binary.Varint(stored)
		if size <= 0 {
			return head{}, errCorrupt
		}
		*number, stored = value, stored[size:]
	}
	if h.first < 0 || h.end <= h.first || h.tries < 0 {
		return head{}, errCorrupt
	}

	h.reason = string(stored)
	return h, nil
}

// eventKey returns the key in eventTable for an event of the record key name.
func eventKey(name []byte, sequence int64) []byte {
	return binary.BigEndian.AppendUint64(verb.AppendKey(nil, name, nil), uint64(sequence))
}

// appendEvent appends the origin of r, which identifies the input record that caused it, and then r.
// A retried call may need the origin for its idempotency key.
func appendEvent(dst []byte, r *record.Record, sources []string) []byte {
	var origin string
	if r.Stamp != nil {
		origin = r.Stamp.Origin
	}
	return keyed.AppendRecord(sized.Append(dst, []byte(origin)), r, sources)
}

func decodeEvent(stored []byte, sources []string) (record.Record, error) {
	origin, rest, ok := sized.Cut(stored)
	if !ok {
		return record.Record{}, errCorrupt
	}

	r, err := keyed.ReadRecord(rest, sources)
	if len(origin) > 0 {
		r.Stamp = &record.Stamp{Due: r.Due(), Origin: string(origin)}
	}
	return r, err
}

// Tables describes the tables of Keys. "weir state" shows one object for each held key.
func Tables() []verb.TableSpec {
	return []verb.TableSpec{
		{Name: headTable, Render: renderHead},
		{Name: eventTable, Keys: verb.CompositeKeys, Hidden: true},
		queue.Table(scheduleTable),
	}
}

func renderHead(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	h, err := decodeHead(e.Value)
	if err != nil {
		return verb.Rendered{}, err
	}

	const members = `{"waiting":%d,"tries":%d,"next_try":%q,"reason":%s}`
	reason := lazyjson.AppendQuoted(nil, []byte(h.reason))
	return verb.Rendered{JSON: fmt.Appendf(nil, members, h.end-h.first, h.tries, eventtime.Format(h.next), reason)}, nil
}

// Rewrite returns the new value of an entry of any table. It applies f to the record of a waiting
// event, which follows the stored origin, and leaves all other entries unchanged.
func Rewrite(e verb.Entry, f keyed.Rewrite) ([]byte, error) {
	if e.Table != eventTable {
		return e.Value, nil
	}

	_, rest, ok := sized.Cut(e.Value)
	if !ok {
		return nil, errCorrupt
	}
	return f.Stored(e.Value, len(e.Value)-len(rest))
}

var errStillWaiting = step.Stop(errors.New("events still wait for a retry, and would be lost; " +
	"put the operator's retry back, and remove it when weir status shows no waiting event; " +
	"retry: {after: 1ms} gives each event its last try at once"))

// Removal returns the migration for an operator whose option retry an edit has removed. The migration
// fails if an event still waits for a retry.
func Removal() verb.Migration {
	return verb.Migration{Value: func(e verb.Entry) ([]byte, bool, error) {
		if e.Table == headTable {
			return nil, false, errStillWaiting
		}
		return e.Value, e.Table != scheduleTable, nil
	}}
}
