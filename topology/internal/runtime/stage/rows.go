package stage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"time"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/contracts/traced"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file has the core of the stage Rows: the stored form of a row, and the handler that turns a
// new row or a tombstone into a change. The readers get only the net effect of all changes of a key
// with the same due time, unless one of them lists the changes. This file calls such a group of changes a
// step, which is unrelated to a step of the plan.
//
// Further terms:
//
//   - The version of a row tells which record of a source has written it, usually by partition,
//     offset and due time. It keeps an older record from replacing the row.
//   - A claim is the row that one Kafka key gives for a primary key. There can be several if the
//     Kafka key is not the primary key; see claims.go.
//   - An overtaken row is the one that joins by event time use in place of the current row; see
//     versions.go.
//   - Forget is the record.Record.Side of a tombstone that declares a row final; see forget.go.

const rowsTable = "rows"

// storedRow is the state of a key. Its stored form has these parts:
//
//   - the version, as three varints (partition, offset, due)
//   - a byte of flags
//   - with changedFlag, a time as record.AppendTime writes it
//   - with timesFlag, written minus due, and keptFor, as varints
//   - with originsFlag, the origins after their length
//   - with partsFlag, the parts after their length
//   - a change from emitted to row; with squeezedFlag, row is squeezed
type storedRow struct {
	version
	// row is nil for a deleted key. Its entry stays for a while, so that its version keeps an older
	// change from bringing the row back.
	row []byte
	// squeezed is true if row is not the row itself, but its squeezed form; see squeezed.go.
	squeezed bool
	// pending is true in the middle of a step, while further changes with the same due time follow.
	// emitted is the row that the readers have. It equals row between two steps.
	pending bool
	emitted []byte
	// unscanned is true until the readers of a backfill have the row. It occurs only in checkpoints
	// whose blueprint has that backfill.
	unscanned bool
	// date is the time and the offset of the last change, by which the reader of a backfill tells
	// which row has changed last. It is zero in a table without Dates; see dates.go.
	date latest.Version
	// changed is the due time of the last emitted change; see ascending.go.
	changed lastChange
	// written is the greatest Kafka timestamp of the key in the partition of its version. It is 0
	// if that is unknown, or if the source has no event time; see moved.go.
	written int64
	// keptFor is 0 unless the key is deleted, and waits in the queue deletedTable with this time.
	keptFor int64
	// origins is empty unless a change event has left out unchanged columns, whose values row has
	// kept. It then tells which earlier change has written each of them; see unchanged.go.
	origins origins
	// parts is what an Assembler stores beside the row, and otherwise empty; see assembled.go.
	parts []byte
	extension
}

// The bits in the byte of flags of a storedRow.
const (
	pendingFlag = 1 << iota
	unscannedFlag
	extendedFlag
	changedFlag
	originsFlag
	partsFlag
	squeezedFlag
	timesFlag
)

// append appends the stored form. The emitted row is stored only while the row is pending, because
// it otherwise equals the row.
func (s *storedRow) append(dst []byte) []byte {
	v := s.storedVersion()
	dst = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(dst, v.partition), v.offset), v.due)
	var flags byte
	if s.unscanned {
		flags = unscannedFlag
	}
	if s.squeezed {
		flags |= squeezedFlag
	}
	// The plain form has no fields for claims, for an overtaken row, or for both a date and a
	// version. Such a row is stored in an extended form; see the type extension.
	if len(s.claims) > 0 || s.overtaken != nil || s.pending && s.diverges() || s.extendsDate() {
		return s.appendExtended(dst, flags)
	}
	if s.pending {
		return change.Append(s.appendFlags(dst, flags|pendingFlag), s.emitted, s.row)
	}
	return change.Append(s.appendFlags(dst, flags), nil, s.row)
}

// appendFlags appends the byte of flags and the optional fields after it, and sets the flag of each
// such field.
func (s *storedRow) appendFlags(dst []byte, flags byte) []byte {
	at := len(dst)
	dst = append(dst, flags)
	if s.changed.known {
		dst[at] |= changedFlag
		dst = record.AppendTime(dst, s.changed.due)
	}
	if s.written != 0 || s.keptFor != 0 {
		dst[at] |= timesFlag
		dst = binary.AppendVarint(binary.AppendVarint(dst, s.written-s.due), s.keptFor)
	}
	if len(s.origins) > 0 {
		dst[at] |= originsFlag
		dst = sized.Append(dst, s.origins)
	}
	if len(s.parts) > 0 {
		dst[at] |= partsFlag
		dst = sized.Append(dst, s.parts)
	}
	return dst
}

// settledResult and settledSqueezed begin the stored form of an operator's result that has no date,
// and no flag other than squeezedFlag. The row follows.
var (
	settledResult   = (&storedRow{version: noVersion, row: []byte{}}).append(nil)
	settledSqueezed = (&storedRow{version: noVersion, row: []byte{}, squeezed: true}).append(nil)
)

// repeats reports whether an operator's result would leave a whole stored row as it is, and emit
// nothing. It is a shortcut that does not decode the entry, and so may miss a repetition.
func repeats(stored, row []byte) bool {
	rest, ok := bytes.CutPrefix(stored, settledResult)
	return ok && row != nil && bytes.Equal(rest, row)
}

var errCorrupt = step.Fatal(errors.New("a row of a table in the state is corrupt"))

// readRow reads what storedRow.append has written. The result shares the memory of stored. Its row
// may be squeezed, so code that looks into the row needs a rowReader.
func readRow(stored []byte) (s storedRow, err error) {
	for _, field := range [...]*int64{&s.partition, &s.offset, &s.due} {
		var n int
		*field, n = binary.Varint(stored)
		if n <= 0 || n == len(stored) {
			return s, errCorrupt
		}
		stored = stored[n:]
	}
	// The three numbers hold a date in place of a version; see dates.go.
	if s.partition == datePartition {
		s.date = latest.NewVersion(s.due, s.offset)
		s.version = noVersion
	}
	flags, stored := stored[0], stored[1:]
	s.pending, s.unscanned = flags&pendingFlag != 0, flags&unscannedFlag != 0
	s.squeezed = flags&squeezedFlag != 0
	stored, ok := s.readOptional(flags, stored)
	if !ok {
		return s, errCorrupt
	}
	s.emitted, s.row, err = change.Rows(stored)
	if err == nil && flags&extendedFlag != 0 {
		err = s.readExtension()
	}
	if !s.pending {
		s.emitted, s.emittedOvertaken = s.row, s.overtaken
	}
	return s, err
}

// readOptional reads the fields that appendFlags has written after the flags.
func (s *storedRow) readOptional(flags byte, stored []byte) (rest []byte, ok bool) {
	if flags&changedFlag != 0 {
		if len(stored) < timeSize {
			return nil, false
		}
		s.changed, stored = lastChange{known: true, due: record.ReadTime(stored)}, stored[timeSize:]
	}
	d := sized.Reader{Rest: stored}
	if flags&timesFlag != 0 {
		s.written, s.keptFor = d.Varint()+s.due, d.Varint()
	}
	if flags&originsFlag != 0 {
		s.origins = d.Field()
	}
	if flags&partsFlag != 0 {
		s.parts = d.Field()
	}
	return d.Rest, !d.Failed
}

func (s *State) renderRow(e verb.Entry, group verb.GroupValues) (verb.Rendered, error) {
	reader := newRowReader()
	if err := reader.templates.Read(group[namesTable]); err != nil {
		return verb.Rendered{}, err
	}
	stored, err := reader.read(e.Key, e.Value)
	if err != nil || stored.row == nil {
		return verb.Rendered{}, err
	}
	text, err := s.Values.AppendJSON(nil, stored.row)
	return verb.Rendered{JSON: text}, err
}

// rows is the handler of the stage Rows.
type rows struct {
	table    verb.Table
	reader   rowReader
	squeezer squeezer
	group    func(*record.Record) record.KeyGroup
	// byOffset is true after a source with event time. Its changes come in the order of their due
	// times, but within a partition the highest offset must win, as in compaction. It is also true for
	// each change that was waiting when the source lost its event time.
	byOffset bool
	// disorder is the greatest distance that the source has had between its event times and its
	// watermark; see disorder.go. No change is due more than that after one with a higher offset.
	disorder int64
	// timed is true if the input has event time.
	timed bool
	// arrival is true if the changes of a source with event time are not buffered.
	arrival bool
	// ascends is true if this stage takes its changes on arrival, and a reader may sort them by due
	// time. The due times of each row's changes must then never decrease; see ascending.go.
	ascends bool
	// versions is true if joins by event time need other rows than the remaining readers; see
	// versions.go. datedDeletes is true if a tombstone may be due long after the changes that
	// follow it.
	versions, datedDeletes bool
	// tellsDelays is true if a delayed change carries its own time; see delayed.go.
	tellsDelays bool
	// claims and encodedClaims are scratch memory.
	claims        claims
	encodedClaims []byte
	// forgets is true if a record with the side Forget removes its row from the state. final is
	// true if the readers then get a final change; see forget.go.
	forgets, final bool
	// borrowed is true if the operator upstream of the stage stores the rows; see borrowed.go.
	borrowed bool
	// listed is true if each change is a step of its own; see EmitEachChange.
	listed bool
	// assembler is nil if the stage gets whole rows; see assembled.go.
	assembler Assembler
	// ofSource is true if the stage follows a source, and false if it follows an operator.
	ofSource bool
	// reject applies on_error to a change that cannot be applied.
	reject  step.Reject
	notices *notice.Counters
	// topicTags identify the topics in stored versions; see moved.go.
	topicTags []int64
	// deleted has the recent deletions of a source without event time.
	deleted deletions
	// unknown is zero unless the stage follows a source.
	unknown UnknownDeletions
	// kept is nil unless the stage follows a source.
	kept *keptDeletions
	buf  []byte
	// scan is nil outside a backfill.
	scan *scan
	// dates is nil unless a reader needs the order of the rows.
	dates *Dates
	// prune drops the unused fields of a row. It is nil if rows stay whole.
	prune func(*record.Batch, *record.Record)
}

// NewRows returns the operator of the stage Rows after an operator.
func NewRows(ctx *verb.Context) (verb.Operator, error) { return newRows(ctx, &rows{}) }

// EmitEachChange makes a stage Rows emit each change, also if another one of its key has the same due
// time. It does nothing to any other operator.
func EmitEachChange(stage verb.Operator) {
	if o, ok := stage.(*rowsOperator); ok {
		o.handler.listed = true
	}
}

// SourceOptions describe the table of a source. All but Unknown apply only with event time.
type SourceOptions struct {
	// Disorder is how far the watermark stays behind the event times of the source.
	Disorder time.Duration
	// Arrival keeps the changes from waiting for the watermark. The rows end up the same.
	Arrival bool
	// Versions makes the table emit separate changes for the readers of its current rows, and for
	// joins by event time; see Readers.
	Versions bool
	// DatedDeletes declares that a tombstone may be due at its own Kafka timestamp, which can be
	// long after the changes that follow it. Its record.Record.Timestamp then tells how far the
	// event times of its partition had got.
	DatedDeletes bool
	// TellsDelays lets the readers call MeantTime.
	TellsDelays bool
	// Unknown tells what becomes of the deletion of a key that the table has never had.
	Unknown UnknownDeletions
}

// NewSourceRows returns the operator of the stage Rows after a source.
func NewSourceRows(ctx *verb.Context, o SourceOptions) (verb.Operator, error) {
	h := &rows{
		byOffset: ctx.Timed, arrival: ctx.Timed && o.Arrival, ofSource: true, topicTags: topicTags(ctx),
		versions: o.Versions, datedDeletes: o.DatedDeletes, tellsDelays: o.TellsDelays, unknown: o.Unknown,
	}
	if ctx.Prune != nil {
		h.prune = func(b *record.Batch, r *record.Record) {
			ctx.Frame.Load(r)
			r.Value = ctx.Prune(b, r.Value)
		}
	}
	var err error
	if h.disorder, err = greatestDisorder(ctx, o.Disorder.Milliseconds()); err != nil {
		return nil, err
	}
	h.disorder = max(h.disorder, ctx.AllowedDelay.Milliseconds())
	if h.kept, err = openKeptDeletions(ctx); err != nil {
		return nil, err
	}
	return newRows(ctx, h)
}

func newRows(ctx *verb.Context, h *rows) (_ verb.Operator, err error) {
	if h.table, err = ctx.Table(rowsTable); err != nil {
		return nil, err
	}
	if err := h.squeezer.openNames(ctx); err != nil {
		return nil, err
	}
	h.timed, h.notices, h.group = ctx.Timed, ctx.Notices, ctx.Group
	h.reject, h.reader.templates = ctx.Reject, &h.squeezer.objects.Known
	options := keyed.Options{Ordered: ctx.Timed && !h.arrival, Arrival: h.arrival, NoKey: scriptnames.ErrKeylessRow}
	// The due times must ascend if a step with a TTL may sort the changes, and this stage does not
	// sort them itself. Without event time, that needs an estimate of the watermark.
	h.ascends = ctx.Pace.TTL > 0 && (!options.Ordered || ctx.Immediate)
	options.Estimates = h.ascends && !ctx.Timed

	o, err := keyed.New(ctx, options, h)
	return &rowsOperator{Operator: o, ctx: ctx, handler: h, floor: record.NoTime}, err
}

func (h *rows) load(group record.KeyGroup, key []byte) (storedRow, error) {
	stored, found, err := h.table.Get(group, key)
	if err != nil || !found {
		return storedRow{version: noVersion}, err
	}
	return h.reader.read(key, stored)
}

// Record implements keyed.Handler. r is a new row or a tombstone, unless the stage has an assembler
// or r has a whole change.
func (h *rows) Record(c *keyed.Call, r *record.Record) error {
	if h.assembler != nil {
		return h.assemble(c, r)
	}
	if r.Side == ChangeSide {
		return h.applyBorrowed(c, r)
	}
	// The change was queued before an edit removed the event time of the source. Such changes leave
	// the queue by due time, so their offsets must still decide.
	if h.ofSource && !h.timed && c.WasSorted() {
		h.byOffset = true
		defer func() { h.byOffset = false }()
	}
	if h.isPostponedDelete(c, r) {
		c.Time, r.Stamp = r.Timestamp, nil
	}

	last, err := c.LastOfStep()
	if err != nil {
		return err
	}
	stored, found, err := h.table.Get(c.Group, c.Key)
	// An operator often emits the same result again, which needs neither a change nor a write.
	mayRepeat := !h.ofSource && r.Side != Forget
	if err != nil || mayRepeat && repeats(stored, r.Value) {
		return err
	}
	s := storedRow{version: noVersion}
	if found {
		s, err = h.reader.read(c.Key, stored)
		if err != nil || mayRepeat && bytes.HasPrefix(stored, settledSqueezed) && change.Same(s.row, r.Value) {
			return err
		}
	}
	return h.apply(c, r, &s, last || h.listed)
}

// isPostponedDelete reports whether r is a tombstone that is due later than it counts here. With
// datedDeletes, that due time is meant for a second copy of the table, which sorts its changes for the
// readers that need the order of time. This copy takes its changes on arrival, so the event time counts.
func (h *rows) isPostponedDelete(c *keyed.Call, r *record.Record) bool {
	return h.arrival && h.datedDeletes && r.Value == nil && c.Time > r.Timestamp
}

// apply applies a change to the state s of its key. last is true if no further record of the key
// has the same due time.
func (h *rows) apply(c *keyed.Call, r *record.Record, s *storedRow, last bool) error {
	switch {
	case h.forgets && r.Side == Forget:
		return h.forget(c, r, s)
	case !h.ofSource:
		s.row, s.version = r.Value, noVersion
	default:
		apply := (*rows).applyFromSource
		if r.Value == nil {
			apply = (*rows).applyTombstone
		}
		// A rejected change may be the last of a step, which must still end.
		if cause := apply(h, c, r, s); cause != nil {
			if err := step.Refuse(h.reject, r, cause); err != nil {
				return step.Fatal(err)
			}
		}
	}

	s.pending = !last
	// Only the end of a step emits. Joins by event time may need a change even if the current row
	// has stayed the same, and so may a sink that copies a union.
	if last && (!change.Same(s.emitted, s.row) || h.versions && s.diverges() || h.ofSource && traced.Has(r)) {
		if err := h.emit(c, r, s); err != nil {
			return err
		}
	}
	// A key without a row keeps its entry while its step goes on, or while a backfill has marked
	// it.
	if s.row == nil && last && !s.unscanned {
		return h.remove(c, s)
	}
	s.keptFor = 0
	return h.save(c, s)
}

func (h *rows) save(c *keyed.Call, s *storedRow) error { return h.put(c.Group, c.Key, s) }

// put stores s as the entry of a key, with its row squeezed if the stage does that.
func (h *rows) put(group record.KeyGroup, key []byte, s *storedRow) error {
	whole := s.row
	squeezed, err := h.squeezer.squeeze(group, key, whole)
	if err != nil {
		return err
	}
	if squeezed != nil {
		s.row, s.squeezed = squeezed, true
	}
	h.buf = s.append(h.buf[:0])
	s.row, s.squeezed = whole, false
	return h.table.Put(group, key, h.buf)
}

// applyFromSource makes r the row of its key, unless the key has a newer one. A change whose Kafka
// key is not its primary key goes to applyClaimed.
func (h *rows) applyFromSource(c *keyed.Call, r *record.Record, s *storedRow) error {
	if h.prune != nil {
		h.prune(c.Batch, r)
	}
	if e, ok := rowkey.Detach(r); ok {
		return h.applyClaimed(c, r, s, e)
	}

	if !h.byOffset && s.row == nil && s.version == noVersion {
		s.version = h.deleted.find(c.Key)
	}

	next, written := s.version, h.writtenAt(r)
	newer := h.advance(c, r, &next, race{stored: s.written, arriving: written, deleted: s.row == nil})
	row, copied, err := h.nextRow(r, baseRow{s.version, s.row, s.origins}, newer)
	if err != nil {
		return err
	}
	if newer { // r has replaced the row without a claim, so any stored claims are out of date
		s.claims = nil
		if h.byOffset && h.isFromSamePartition(r, s.version) {
			written = max(written, s.written)
		}
		s.written = written
	} else {
		traced.Remove(r)
	}
	s.version, s.row, s.origins = next, row, copied
	h.noteOvertaken(c, r, s, newer)

	if !h.byOffset && s.row == nil {
		h.deleted.add(c.Key, s.version)
	}
	return nil
}

// advance reports whether the change r is newer than the version v, and then sets v to that of r.
func (h *rows) advance(c *keyed.Call, r *record.Record, v *version, times race) bool {
	if h.byOffset && times.decides(r) && !h.isFromSamePartition(r, *v) {
		if times.arriving < times.stored {
			return false
		}
		*v = noVersion // which any change replaces
	}
	// All preloaded changes have the same due time, so their timestamps order them. A version
	// has a negative offset if the key is new, or if advanceByTimestamp has written it; see version.
	// A real offset thus means that the key has already had a change that was not preloaded.
	preloaded := c.Time == record.Beginning && v.offset < 0
	if !h.byOffset || preloaded {
		return h.advanceByTimestamp(r, v)
	}
	if !h.replaces(c, r, v) {
		return false
	}

	*v = version{partition: h.taggedPartition(r), offset: r.Offset, due: c.Time}
	return true
}

// replaces reports whether a change of a source with event time is newer than the stored row, whose
// version is s.
//
// Within a partition, the higher offset wins. A change that is due more than the disorder after the
// row wins too, because no older change can be that late. Between partitions or topics, offsets
// tell nothing, so the later due time wins. Unless changes are taken on arrival, they already come
// in that order.
func (h *rows) replaces(c *keyed.Call, r *record.Record, s *version) bool {
	same := h.isFromSamePartition(r, *s)
	switch {
	// The due time of such a tombstone can be far ahead, so its event time is compared instead.
	case same && h.datedDeletes && r.Value == nil:
		return s.offset < r.Offset || r.Timestamp > s.due+h.disorder
	case same:
		return s.offset < r.Offset || c.Time > s.due+h.disorder
	case h.arrival && s.offset >= 0: // the key has moved, and its former partition may be read last
		return c.Time > s.due || c.Time == s.due && h.taggedPartition(r) > s.partition
	}
	return true
}

// emit gives the readers the result of a step, unless a backfill will send them the row later.
//
// The order of the first two calls matters. admit may send the old row, with its old date, and may
// mark the row as unscanned, which redate reads. redate runs even if nothing is emitted now,
// because the scan later sends the row with its stored date.
func (h *rows) emit(c *keyed.Call, r *record.Record, s *storedRow) error {
	emits, err := h.scan.admit(c, s)
	h.redate(c, r, s)
	if !emits {
		return err
	}

	h.ascend(c, r, s)
	if h.versions && s.diverges() {
		h.emitDiverging(c, r, s)
	} else {
		h.pass(c, r, s.emitted, s.row)
	}
	return nil
}

// pass emits a change. Its event time is its due time, so no change is ever late.
func (h *rows) pass(c *keyed.Call, r *record.Record, before, after []byte) {
	h.passChange(c, r, change.Pack(c.Batch, before, after))
}

// passChange is pass for a change that is already packed.
func (h *rows) passChange(c *keyed.Call, r *record.Record, value []byte) {
	if !h.timed || c.Time <= r.Timestamp {
		c.Pass(value)
		return
	}

	headers := r.Headers
	if h.tellsDelays && r.Value != nil { // a tombstone has no event time of its own
		r.Headers = withMeantTime(r)
	}
	c.Emit(value, c.Time)
	r.Headers = headers
}

// Timer implements keyed.Handler. It drops a deleted key once the watermark has passed keptUntil.
func (h *rows) Timer(c *keyed.Call, _ []byte) error {
	s, err := h.load(c.Group, c.Key)
	if err != nil || s.row != nil || h.keptUntil(&s) > c.Time {
		return err
	}
	return h.drop(c, &s)
}
