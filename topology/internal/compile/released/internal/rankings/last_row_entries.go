package rankings

import (
	"errors"
	"strconv"

	"github.com/weirstream/weir/topology/aggregate"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// last_row.go turns an old aggregate for the last row of each key into a top-1. This file converts
// its state. For each key that has not expired, it unpacks the row from the accumulators, and
// stores it as a list of one row, with the time and the offset by which the top ranks. Waiting
// records and the remaining TTL of each key are kept.
//
// The old aggregate kept the greatest result of the SQL function ROW_VERSION, which packs a row
// into a string that sorts by time and offset; see last_row.go.
//
// ../../../doc.go defines "top" and "stage".

var errCorrupt = errors.New("the stored last row of a key is corrupt")

// lastRows returns the entries of the top, given those of the aggregate and of its stage Order.
// Each of the two had a queue of waiting records, and the top gets the records of both.
func (r *ranking) lastRows(stored []keyed.Entries, groups int) keyed.Entries {
	return func(visit func(verb.Entry) error) error {
		w := newLastRowWriter(r, keyed.NewTimerWriter(groups, visit))
		// stored[0] has the entries of the aggregate, and stored[1] those of its stage Order.
		if err := stored[0](w.add); err != nil {
			return err
		}
		if err := stored[1](w.out.Keep); err != nil {
			return err
		}
		return w.out.Finish()
	}
}

// lastRowWriter converts the entries of one aggregate.
type lastRowWriter struct {
	*ranking
	// out takes the entries and the timers of the top.
	out keyed.TimerWriter
	// live leaves out the expired keys, and converts the others to today's layout of an aggregate,
	// which is in the field current.
	live    *aggregate.Migration
	current aggregate.Layout
	// wrapped turns the JSON of the accumulators into a result row of the aggregate, whose schema
	// is from. unwrap turns that into the original input row, whose schema is to.
	wrapped  *packed.Objects
	from, to row.Schema
	unwrap   func([]byte) ([]byte, error)
	// packer encodes a row as the list of a top-1.
	packer *top.Packer
}

// newLastRowWriter returns the writer for the aggregate of r. NewPacker(false) stores each row as it
// is, without sorting the members of nested objects.
func newLastRowWriter(r *ranking, out keyed.TimerWriter) *lastRowWriter {
	w := &lastRowWriter{
		ranking: r, out: out, current: *r.last.layout, unwrap: r.results.Converter(), packer: r.state.NewPacker(false),
		from: r.results.From.Writer().Schema(), to: r.results.To.Writer().Schema(),
	}
	// An empty layout supplies today's version of the stored form.
	w.current.Form = aggregate.NewLayout(false, nil).Form
	w.live, w.wrapped = aggregate.NewMigration(r.last.layout, &w.current), packed.NewObjects(w.from)
	return w
}

// add converts one stored entry of the aggregate. The accumulators of a key that has not expired
// become a list, with the rest of its TTL. Some entries belong to a key group instead of a key,
// such as its TTL clock. w.live needs those to tell which keys have expired, and the top does not
// get them. All other entries, such as waiting records, are kept as they are.
func (w *lastRowWriter) add(e verb.Entry) error {
	if e.Table != aggregate.ValuesTable && !aggregate.OfKeyGroup(e.Table) {
		return w.out.Keep(e)
	}
	entry, live, err := w.live.Value(e.Table, e.Group, e.Key, e.Value)
	// An expired key is dropped. So is the entry of a key group, once w.live has seen it.
	if err != nil || !live || e.Table != aggregate.ValuesTable {
		return err
	}

	list, err := w.listOf(e, entry)
	if err != nil {
		return err
	}
	if err := w.out.Keep(list); err != nil || w.current.Life == nil {
		return err
	}

	// With a TTL (Life), the entry also has the time of the key's last record (Last), and the time
	// from which the TTL counts (Kept). The top gets a timer for the last millisecond of the TTL. A
	// key whose records had no time is not Dated, and does not expire.
	use := expiry.ReadUse(entry)
	if !use.Dated() {
		return nil
	}
	return expiry.RestoreKey(w.out, e, use.Last, use.Kept+w.current.Life.TTL.Milliseconds()-1)
}

// listOf returns the list for the key of e, whose accumulators are in entry. A top by arrival
// (Latest) needs no values to rank by.
func (w *lastRowWriter) listOf(e verb.Entry, entry []byte) (verb.Entry, error) {
	object, err := w.current.AppendJSON(nil, entry)
	if err != nil {
		return e, err
	}
	result, err := w.wrapped.AppendRow(nil, object)
	if err != nil {
		return e, err
	}
	value, err := w.unwrap(result)
	if err != nil {
		return e, err
	}

	var by []row.Value
	if !w.state.Latest {
		if by, err = w.rankOf(result, value); err != nil {
			return e, err
		}
	}
	return w.packer.LastRow(e, value, by)
}

// rankOf returns the values of top.by for a row. result has the string of ROW_VERSION, and value is
// the row unpacked from it. The row lacks the offset. That is in the last 16 hexadecimal digits of
// the string's sort prefix, with the sign bit flipped so that it sorts as text.
func (w *lastRowWriter) rankOf(result, value []byte) (by []row.Value, err error) {
	const digits, sign = 16, 1 << 63
	version, _ := w.from.Get(result, 0) // unwrap has read it
	offset, err := strconv.ParseUint(string(version.Text()[packed.VersionSize-digits:packed.VersionSize]), 16, 64)
	if err != nil {
		return nil, errCorrupt
	}

	// The first argument of ROW_VERSION names the column with the time.
	at := w.column(value, w.last.arguments[0].Args[0].Name)
	if w.last.nullsFirst {
		by = append(by, row.OfBool(at.IsNull()))
	}
	by = append(by, at, row.OfInt(int64(offset^sign))) //nolint:gosec // ROW_VERSION has converted it
	// Rows that UNNEST has made of one record share its time and offset, and rank by position.
	if w.last.hasPositions() {
		by = append(by, w.column(value, positionsField))
	}
	return by, nil
}

// column returns a column of a row that unwrap has made, or null if it has none of that name.
func (w *lastRowWriter) column(value []byte, name string) (v row.Value) {
	if i := w.to.Index(name); i >= 0 {
		v, _ = w.to.Get(value, i)
	}
	return v
}
