package over

import (
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Each function call of the verb, such as rank() or sum(amount), has a tracker. The tracker updates
// a small stored value (track.value, called its value below) at each record of the key. If the frame
// slides, it also keeps a list of items, the arguments that are still in the frame; see list.go.

// tracker keeps the state of one call for the current key.
type tracker interface {
	// add takes the argument of a record. All its errors are fatal.
	add(c *keyed.Call, at place, v row.Value) error
	// evict is called before the first item is removed from the call's frame.
	evict(c *keyed.Call, payload []byte) error
	// result sets into[0] to the result for the last record. If lag has no earlier record to read, it
	// leaves into[0] alone, so that the default value applies. The result is valid until the next call.
	result(c *keyed.Call, into []row.Value) error
}

// place locates a record among those of its key.
type place struct {
	// position is that of an item in a frame.
	position int64
	// tied is true if the previous record has the same event time.
	tied bool
}

// newTracker chooses the tracker of a call. An aggregate that cannot retract a value, such as max,
// needs the tracker blocks if its frame slides. That stores partial results for runs of items. The
// result is nil for lead, which only has waiting records.
func newTracker(ctx *verb.Context, c *call, f *frame) (tracker, error) {
	switch {
	case c.isRank():
		return &ranking{track: f.track, function: c.Function}, nil
	case c.Function == lag:
		return &lagging{frame: f, offset: c.Offset}, nil
	case c.Function == lead:
		return nil, nil
	case c.column.Function == accumulate.CountDistinct:
		return &distinct{frame: f, slides: c.Size > 0, spelling: accumulate.Columns{c.column}.Bind(ctx)}, nil
	}
	a, err := accumulate.New(accumulate.Fields{c.Field})
	if err != nil {
		return nil, err
	}
	// A sum or a variance of distinct values. The tracker distinct passes each value on to total at
	// its first occurrence, and retracts it with its last.
	if c.column.Function.FoldsDistinct() {
		return &distinct{frame: f, slides: c.Size > 0, total: &running{frame: f, accumulators: a}}, nil
	}
	a.RunIn(ctx)
	retractable := []accumulate.Function{accumulate.Count, accumulate.Sum, accumulate.Avg}
	// A frame without a start never loses a value. Deviations and variances can retract one, too.
	if c.Size == 0 || c.column.Function.Deviates() || slices.Contains(retractable, c.column.Function) {
		return &running{frame: f, accumulators: a, slides: c.Size > 0}, nil
	}
	return &blocks{frame: f, accumulators: a}, nil
}

// counter returns the number that the value of a track begins with, as a varint.
func (t *track) counter() int64 {
	n, _ := binary.Varint(t.value)
	return n
}

// ranking tracks row_number, rank or dense_rank. Its value has the last result and the number of
// records, as varints.
type ranking struct {
	*track
	function string
}

func (r *ranking) add(_ *keyed.Call, at place, _ row.Value) error {
	d := sized.Reader{Rest: r.value} // an empty value gives zeros
	last, rows := d.Varint(), d.Varint()+1
	switch {
	// A tied record keeps the previous rank. last is 0 if an edit has just added the call, so there
	// is no rank to keep.
	case at.tied && last > 0 && r.function != rowNumber:
	case r.function == denseRank:
		last++
	default:
		last = rows
	}
	r.value = binary.AppendVarint(binary.AppendVarint(r.value[:0], last), rows)
	return nil
}

func (*ranking) evict(*keyed.Call, []byte) error { return nil }

func (r *ranking) result(_ *keyed.Call, into []row.Value) error {
	into[0] = row.OfInt(r.counter())
	return nil
}

// lagging tracks lag. Its value is the argument of the last record. Its items are the arguments of
// the records before that one, at most offset - 1 of them.
type lagging struct {
	*frame
	offset int64
	// left is the argument that the last add has pushed out, or empty.
	left []byte
}

// add makes v the last argument, and sets l.left to the argument from offset records earlier.
func (l *lagging) add(c *keyed.Call, _ place, v row.Value) error {
	l.left, l.value = l.value, appendValue(l.left[:0], v)
	// With offset 1, the previous argument is the result and no item is needed. The first record of
	// a key has no previous argument.
	if l.offset == 1 || len(l.left) == 0 {
		return nil
	}
	err := l.enter(c, 0, l.left)
	l.left = l.left[:0]
	if err != nil || l.len() < l.offset {
		return err
	}
	_, payload, err := l.at(c, l.first)
	l.left = append(l.left, payload...)
	if err != nil {
		return err
	}
	return l.pop(c, &l.extent)
}

func (*lagging) evict(*keyed.Call, []byte) error { return nil }

func (l *lagging) result(_ *keyed.Call, into []row.Value) (err error) {
	if len(l.left) > 0 {
		into[0], err = readValue(l.left)
	}
	return err
}

// running tracks an aggregate that never loses a value, or that can retract one. Its value is the
// accumulator, whose sums are exact. If the frame slides, the items are the arguments that are not null.
type running struct {
	*frame
	accumulators *accumulate.Accumulators
	slides       bool
	argument     [1]row.Value
	payload      []byte
}

func (r *running) accumulator() []byte {
	if len(r.value) == 0 {
		return r.accumulators.Empty()
	}
	return r.value
}

func (r *running) add(c *keyed.Call, at place, v row.Value) error {
	r.argument[0] = v
	if v.IsNull() {
		return nil
	}
	acc, err := r.accumulators.Add(r.accumulator(), r.argument[:], nil)
	r.value = append(r.value[:0], acc...)
	if err != nil || !r.slides {
		return err
	}
	r.payload = appendValue(r.payload[:0], v)
	return r.enter(c, at.position, r.payload)
}

func (r *running) evict(_ *keyed.Call, payload []byte) (err error) {
	if r.argument[0], err = readValue(payload); err != nil {
		return err
	}
	acc, err := r.accumulators.Retract(r.value, r.argument[:])
	r.value = append(r.value[:0], acc...)
	return err
}

func (r *running) result(_ *keyed.Call, into []row.Value) error {
	return r.accumulators.Results(r.accumulator(), into)
}
