package aggregate

import (
	"cmp"

	"github.com/weirstream/weir/internal/base/headroom"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/netchange"
	"github.com/weirstream/weir/topology/internal/runtime/position"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// fold adds records to the entries of their keys, and makes their rows. For a sum by shop, it reads
// the entry of the record's shop, adds the amount, and emits the new total.
//
// An entry is a header, a slot of fixed size for each function, and then the tails. A tail is the
// part of a function's state that can grow, such as the text of a max. Entries are changed in
// place.
type fold struct {
	ctx          *verb.Context
	layout       *Layout
	header       header
	table        verb.Table
	arguments    *accumulate.Arguments
	accumulators *accumulate.Accumulators
	rows         rowMaker
	// onlyCounts is true for a single count() without a formula and without emit: on_checkpoint.
	// Such an aggregate evaluates no argument, and countOne makes its row.
	onlyCounts bool
	// horizon removes the keys whose TTL has ended, and is nil without a TTL. uptime advances it if
	// the TTL counts processing time, and is nil otherwise.
	ttl     expiry.TTL
	horizon *expiry.Horizon
	uptime  *expiry.Uptime
	// seen has the fields that count each value once, such as count_distinct, and store the values
	// that they have seen. upcoming collects those values of the next records. It is nil if seen is
	// empty.
	seen     []seenField
	upcoming *upcoming
	// args has the evaluated argument of each field for the current record. room is the likely size
	// of the tails that they need. A new entry is made that much larger, so that it need not move
	// at once.
	args []row.Value
	room int
	// stored is the entry that upsert has last returned. If that entry is new, stored includes the
	// room.
	stored []byte
	// held has the results that are put off because only the last one of each key is needed. It is
	// nil if each result is emitted; see merging.go.
	held *netchange.Batch
	// position is that of the current record. It is set only with ctx.Positions.
	position position.Position
	// emitting is the key group whose rows a barrier emits next.
	emitting record.KeyGroup
	// scratch is memory that is reused: for the key of a distinct value, for an entry whose size
	// changes, and for the list of fields in addDistinct.
	scratch struct {
		key, entry []byte
		fields     []int
	}
}

// newFold opens the state of an aggregate. The arguments of columns must be compiled for ctx.Frame.
// formulas computes the output row from the results of the columns, and is nil if those results are
// that row already.
func newFold(
	ctx *verb.Context, layout *Layout, columns accumulate.Columns, formulas *accumulate.Evaluator,
) (_ *fold, err error) {
	f := &fold{ctx: ctx, layout: layout, header: layout.header()}
	if f.table, err = ctx.Table(valuesTable); err != nil {
		return nil, err
	}
	if f.accumulators, err = accumulate.New(layout.shared()); err != nil {
		return nil, err
	}
	if err := f.openSeen(columns); err != nil {
		return nil, err
	}

	f.accumulators.RunIn(ctx)
	if ctx.Positions != nil {
		f.accumulators.ComparePositions(&f.position)
	}
	formulas.Follow(ctx.Frame)
	f.arguments = accumulate.NewArguments(columns, ctx.Frame, ctx.Notices)
	f.rows = newRowMaker(ctx.Output, f.accumulators, len(columns), formulas)
	f.onlyCounts = len(columns) == 1 && columns[0].Argument == nil && !layout.Time && formulas == nil
	f.upcoming = f.newUpcoming(columns)
	if layout.Life != nil {
		err = f.openHorizon(layout.Life)
	}
	return f, err
}

// openHorizon sets up the TTL. The horizon removes expired entries both from the table of the keys
// and from the tables of distinct values.
func (f *fold) openHorizon(life *Lifetime) (err error) {
	cleared := []verb.Table{f.table}
	for _, s := range f.seen {
		cleared = append(cleared, s.store)
	}

	f.ttl = expiry.TTL{Millis: life.TTL.Milliseconds(), Timed: f.ctx.Timed}.In(f.ctx)
	f.horizon, err = expiry.OpenHorizon(f.ctx, life.table(), f.ttl, cleared)
	if err == nil && life.By == ProcessingTime {
		f.uptime = expiry.NewUptime(f.horizon, f.ctx.Now)
	}
	return err
}

// Apply implements step.Func. It adds r to the entry of its key, and replaces the value of r by the
// new row. It reports false if there is nothing to emit now: r is a tombstone or a partial result
// of the pre-aggregation, or its row is put off.
func (f *fold) Apply(b *record.Batch, r *record.Record) (bool, error) {
	if r.Value == nil {
		return false, nil
	}
	if r.Key == nil {
		return false, errNoKey
	}
	if r.Side == record.PartialSide {
		return false, f.merge(r)
	}
	if err := f.read(r); err != nil {
		return false, err
	}

	group := f.ctx.Group(r)
	entry, found, err := f.upsert(group, r.Key)
	if err != nil {
		return false, step.Fatal(err)
	}
	if found && f.accumulators.HasLimits() {
		if err := f.admit(group, entry, expiry.Use{Last: expiry.Undated}); err != nil {
			return false, err
		}
	}
	if f.uptime != nil {
		entry = f.renewByUptime(group, entry, found)
	}
	// If the results feed the right side of a join (IsDimension), the first row of a key is not put
	// off, because the join would lack it until the barrier.
	if f.held != nil && (found || !f.ctx.IsDimension) {
		return false, f.addAndHold(b, group, r, entry)
	}
	result, err := f.add(b, group, r, entry)
	// Without a row, r.Value stays as it is, because after an error the dead letter needs it.
	if result == nil {
		return false, err
	}
	r.Value = result
	return true, nil
}

// read evaluates the arguments of a record into f.args. A record that was waiting when an edit
// added a field may lack the input of that field. A header of the record then names the fields that
// skip it.
func (f *fold) read(r *record.Record) (err error) {
	var skipped accumulate.Skipped
	if len(r.Headers) > 0 {
		skipped = accumulate.CutSkipped(r)
	}

	switch {
	case f.onlyCounts:
		return nil
	case skipped != nil:
		f.args, err = f.arguments.EvalExcept(r, skipped)
	default:
		f.args, err = f.arguments.Eval(r)
	}
	if err == nil {
		f.room = f.accumulators.FirstTails(f.args)
	}
	return err
}

// emptySize returns the size of an entry without tails.
func (f *fold) emptySize() int { return f.header.size + f.accumulators.Size() }

// get returns the entry of a key for reading.
func (f *fold) get(group record.KeyGroup, key []byte) (entry []byte, found bool, err error) {
	entry, found, err = f.table.Get(group, key)
	if found && len(entry) < f.emptySize() {
		err = tooShort(key, entry)
	}
	return entry, found, step.Fatal(err)
}

// upsert returns the entry of a key for a change in place, and creates it if it is absent. A new
// entry is created with f.room spare bytes at its end. The caller must call store, which replaces
// it by an entry of the right size; until then the table holds a malformed entry.
func (f *fold) upsert(group record.KeyGroup, key []byte) (entry []byte, found bool, err error) {
	size := f.emptySize()
	f.stored, found, err = f.table.Upsert(group, key, size+f.room)
	switch {
	case err != nil:
		return nil, false, err
	case len(f.stored) < size:
		return nil, false, tooShort(key, f.stored)
	case !found:
		return f.stored[:size], false, nil
	}
	return f.stored, true, nil
}

// renewByUptime takes the results of upsert for a key with a TTL by processing time. It empties the
// entry if that has expired, and notes the current time as its last use.
func (f *fold) renewByUptime(group record.KeyGroup, entry []byte, found bool) []byte {
	was, now := expiry.ReadUse(entry), f.uptime.Now(group)
	if found && f.horizon.Expired(group, was, expiry.Use{Last: now}) {
		entry = f.emptied(entry)
	}
	now = max(now, was.Last)
	expiry.Use{Kept: now, Last: now}.Put(entry)
	return entry
}

// emptied clears a result of upsert. It is then like a new entry.
func (f *fold) emptied(entry []byte) []byte {
	entry = entry[:f.emptySize()]
	clear(entry)
	return entry
}

// add adds the arguments that read has evaluated to the entry of r's key. It returns the row to
// emit, or nil with emit: on_checkpoint (Layout.Time), where the barrier emits the row. If only the
// computation of the row fails, the record stays counted.
func (f *fold) add(b *record.Batch, group record.KeyGroup, r *record.Record, entry []byte) ([]byte, error) {
	if f.onlyCounts {
		return countOne(b, entry[f.header.size:]), nil
	}
	if err := f.accumulate(group, r, entry); err != nil || f.layout.Time {
		return nil, err
	}
	return f.rows.row(b, f.stored[f.header.size:])
}

// accumulate adds f.args to the entry of r's key, and stores it. It first checks that no sum would
// overflow (Admit), so that such a record changes nothing. The entry is stored even then, because a
// new one still has the spare bytes from upsert.
func (f *fold) accumulate(group record.KeyGroup, r *record.Record, entry []byte) error {
	acc := entry[f.header.size:]
	err := f.accumulators.Admit(acc, f.args)
	if err == nil && len(f.seen) > 0 {
		err = f.addDistinct(group, r.Key, entry)
	}
	if err != nil {
		return cmp.Or(f.store(group, r.Key, acc), err)
	}

	if f.ctx.Positions != nil {
		f.position = f.ctx.Positions.Of(r)
	}
	if acc, err = f.accumulators.Add(acc, f.args, nil); err != nil {
		return err
	}
	if f.layout.Time {
		f.header.noteRecord(entry, r.Visible())
	}
	return f.store(group, r.Key, acc)
}

func (f *fold) addCount(acc []byte, column int, n int64) {
	f.accumulators.SetCount(acc, column, f.accumulators.Count(acc, column)+n)
}

// store replaces the accumulator in the entry that upsert has last returned. It writes in place if
// the size is the same, and otherwise puts a new entry into the table. Afterwards f.stored has the
// result, for reading only.
func (f *fold) store(group record.KeyGroup, key, acc []byte) error {
	header, place := f.stored[:f.header.size], f.stored[f.header.size:]
	if len(place) == len(acc) {
		copy(place, acc)
		return nil
	}

	f.stored = append(append(headroom.Grow(f.scratch.entry, len(header)+len(acc)), header...), acc...)
	f.scratch.entry = headroom.Scratch(f.stored)
	return step.Fatal(f.table.Put(group, key, f.stored))
}
