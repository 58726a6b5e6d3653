package stage

import (
	"github.com/weirstream/weir/internal/formats/notation"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/keylist"
	"github.com/weirstream/weir/topology/verb"
)

// Suppose that an edit adds a count over an existing table. The count starts empty, so the stage
// Rows scans its stored rows and sends them to it, while live changes go on. That is a backfill.
//
// The restore marks each row as unscanned, and lists its key. One invariant makes the backfill
// exact: the new readers have no row for a marked key, and the last emitted row for every other
// key. Marks and list are keyed state, so each checkpoint has them together with the state of the
// readers.
//
// An edit can also make a table start empty, so that the scans upstream compute its rows again.
// Such a table is called recomputed. It first fills without emitting anything, and then scans its
// rows.
//
// The watermark reports Loading until the list is empty. Lookups wait for that, and so does a
// recomputed table before its own scan.

// unscannedTable has the list of the keys that the scan has yet to visit.
const unscannedTable = "unscanned"

// One call of Advance scans at most scanKeys keys, and ends once their rows have scanBytes.
const scanKeys, scanBytes = 256, 256 << 10

// rowsOperator is the operator of the stage Rows.
type rowsOperator struct {
	*keyed.Operator
	ctx     *verb.Context
	handler *rows
	// floor is the least watermark once the table is loaded. It is set if the table is that of a
	// source with event time (rows.byOffset) and is scanned, so that the watermark passes the
	// scanned rows, which are due at record.Beginning. The readers thus finish even if a partition
	// has no event time yet.
	floor int64
}

// scan is an unfinished backfill of one table in one subtask.
type scan struct {
	ctx  *verb.Context
	keys *keylist.List
	// out receives the scanned rows as changes. A key without a row has a change from nil to nil.
	out *record.Batch
	// recomputed is true if all readers start empty, and the table too. filling is true while such a
	// table may still receive results of the scans upstream.
	recomputed, filling bool
	// stamps and origin are memory for the due times and origins of the scanned rows.
	stamps record.Stamps
	origin []byte
	// dates is nil unless the scanned rows carry the time of their last change; see dates.go.
	dates *Dates
	// notations is nil unless WatchNotations has set it.
	notations *notation.Set
}

// StartBackfill starts or continues the scan. Later calls of the operator append the scanned rows
// to out. They must reach the new readers before the results of the same call do.
func (o *rowsOperator) StartBackfill(recomputed bool, out *record.Batch) error {
	if o.handler.byOffset {
		o.floor = record.Beginning + 1
	}
	keys, err := keylist.Open(o.ctx, unscannedTable)
	if err == nil {
		keys.PrefetchFrom(o.handler.table)
		o.handler.scan = &scan{
			ctx: o.ctx, keys: keys, out: out, recomputed: recomputed, filling: recomputed, dates: o.handler.dates,
		}
	}
	return err
}

// WatchNotations makes the scan add the key of each row that it sees to s, which tracks how the
// keys are written. Call it after StartBackfill. A recomputed table adds its keys while it fills,
// and thus before it scans the first one.
func (o *rowsOperator) WatchNotations(s *notation.Set) { o.handler.scan.notations = s }

// noteKey adds a key that has a row to the set of WatchNotations, if there is one. s may be nil.
func (s *scan) noteKey(key []byte, row *storedRow) {
	if s != nil && s.notations != nil && row.row != nil {
		s.notations.Add(key)
	}
}

// BackfillProgress returns the number of keys that are left, and whether the scan is done.
func (o *rowsOperator) BackfillProgress() (keys int64, done bool) {
	if s := o.handler.scan; s != nil {
		return s.keys.Len(), false
	}
	return 0, true
}

// Deletion returns the value that the scan emits for a key without a row: a change from nil to nil.
func (*rowsOperator) Deletion() []byte { return change.Append(nil, nil, nil) }

// Advance implements verb.Timed.
func (o *rowsOperator) Advance(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	reached := w.Front.Reached
	w.Front.Reached = record.EndOfTime
	p, err := o.advanceAndScan(w, b)
	if err != nil || o.handler.kept == nil {
		return p, err
	}

	work, err := o.releaseDeletions(reached, b)
	p.Fired += work
	return p, err
}

// advanceAndScan handles the due records and timers. During a backfill, it also scans some keys,
// unless the table is still filling. The readers get no watermark until the scan is done.
func (o *rowsOperator) advanceAndScan(w record.Watermark, b *record.Batch) (verb.Progress, error) {
	s := o.handler.scan
	if !w.Loading {
		w.Time = max(w.Time, o.floor)
	}
	if s == nil {
		return o.Operator.Advance(w, b)
	}
	if s.recomputed { // the scanned rows are due at Beginning, so later changes wait for them
		w = w.HeldAt(record.Beginning + 1)
	}
	p, err := o.Operator.Advance(w, b)
	if err != nil {
		return p, err
	}
	// The table is full once the scans upstream have ended. If it sorts its input, as it does with
	// event time unless it handles records on arrival (Immediate), it must also have taken their
	// rows from its queue, where they are due at Beginning.
	sorts := o.ctx.Timed && !o.ctx.Immediate
	s.filling = s.filling && (p.Watermark.Loading || sorts && p.Watermark.Time <= record.Beginning)
	p.Watermark = record.NoWatermark()
	if s.filling {
		return p, nil
	}
	// Fired tells the subtask that it has done work that needs a checkpoint. That applies even if
	// the scan emits nothing, because its end must be stored.
	p.Fired, p.More = p.Fired+1, true
	return p, o.handler.scanPart()
}

// scanPart scans the next keys.
func (h *rows) scanPart() error {
	keys, bytes := 0, 0
	err := h.scan.keys.Take(func(group record.KeyGroup, key []byte) (bool, error) {
		size, err := h.scanKey(group, key)
		keys, bytes = keys+1, bytes+len(key)+size
		return keys < scanKeys && bytes < scanBytes, err
	})
	if h.scan.keys.Len() == 0 {
		h.scan = nil
	}
	return err
}

// scanKey emits the row of a key unless a change has done so. It returns the size of the row.
func (h *rows) scanKey(group record.KeyGroup, key []byte) (size int, err error) {
	row, err := h.load(group, key)

	// The restore also lists, without a mark, the keys that a former table has written to the sinks
	// (Marker.List). If such a key has no row now, it gets a deletion, so that its old row does not
	// stay in the output. The exception is a table that removes final rows from its state, as after a
	// TTL (h.forgets). Marker.List is never used for it. There, a listed key without a row has become
	// final since the scan began, and sinks must keep its row.
	if err == nil && !h.forgets && !row.unscanned && row.emitted == nil {
		h.scan.emit(group, key, &row)
	}

	size = len(row.emitted)
	if err != nil || !row.unscanned {
		return size, err
	}
	h.scan.emit(group, key, &row)
	// The entry of a key without a row existed only for its mark.
	if row.row == nil && !row.pending && len(row.parts) == 0 {
		return size, h.table.Delete(group, key)
	}
	return size, h.put(group, key, &row)
}

// admit keeps the invariant at the top of this file when a row changes during the scan. It reports
// whether the change is emitted now. s is nil outside a backfill.
func (s *scan) admit(c *keyed.Call, row *storedRow) (bool, error) {
	s.noteKey(c.Key, row)
	switch {
	case s == nil:
	// The readers have nothing for this key, and the scan will send them its latest row.
	case row.unscanned && s.recomputed:
		return false, nil
	case row.unscanned: // the new readers must have the row that the change takes back
		s.emit(c.Group, c.Key, row)
	// A new key of a filling table waits for the scan. A key that has an emitted row was scanned
	// before a restart, so its change passes.
	case s.filling && row.emitted == nil:
		row.unscanned = true
		return false, s.keys.Push(c.Group, c.Key)
	}
	return true, nil
}

// emit gives a row to the new readers, and removes its mark.
func (s *scan) emit(group record.KeyGroup, key []byte, row *storedRow) {
	s.noteKey(key, row)
	r := record.Record{
		Key: format.Copy(s.out, key), Group: group, Value: change.Pack(s.out, nil, row.emitted),
		Timestamp: s.ctx.Now().UnixMilli(), Source: -1, Partition: change.ScannedPartition, Offset: -1,
	}
	if s.dates != nil {
		r.Headers = []record.Header{s.dates.of(key, row).Header(s.out)}
	}
	// A scanned row precedes the live changes in each reader that sorts, by event time or for a
	// TTL. In a table without event time, the earliest due time of a row is record.Initial.
	if s.ctx.Timed { // this origin sorts before that of a preloaded change, which has the same due time
		s.origin = btree.AppendTerminated(append(s.origin[:0], 0), key)
		r.Stamp = s.stamps.New(record.Beginning, s.origin)
	} else if s.ctx.Pace.TTL > 0 {
		r.Stamp = s.stamps.New(record.Initial, nil)
	}
	row.unscanned, s.out.Records = false, append(s.out.Records, r)
}
