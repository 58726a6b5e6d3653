package join

import (
	"bytes"
	"strconv"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// sideStep is the stateless step of one input. It sets the join key and the side of each record, and
// replaces the value by an envelope.
type sideStep struct {
	*step.Each
	ctx  *verb.Context
	side uint8
	// merged is true if the results of the join pass the stage Merge, which unites the results for
	// the old and the new join key of a left row.
	merged bool
	// departed is nil unless the step is the left side of a foreign-key join that takes changes on
	// arrival. It is nil in a star too, which orders the versions of a row itself.
	departed *departedRows
	// key is nil if records keep their key.
	key *expression.Program
	// prefix begins the origins of the results, which order the records with the same due time. It
	// has a byte that puts tables before streams, and the name of the input. It is nil if the
	// records keep their origins.
	prefix []byte
	// replicas has the join keys of a broadcast, and is nil otherwise.
	replicas [][]byte
	// pairing is set if the step computes a lookup key, which the optimizer has derived from join.on.
	// That happens only in a broadcast, which has no key expression, so key is then nil. KeepsOrder
	// is true if the lookup has lanes.
	pairing *pairing.Evaluator
	// out collects the results of the current batch.
	out []record.Record
	// row is a scratch copy of the current change, whose value is replaced by the old or the new
	// row, so that expressions can read that row.
	row record.Record
	buf []byte
}

// newSide implements verb.TwoInputs.NewSide. input is the name of the source or operator that the
// step reads. A side that merges several inputs has a step for each.
func (j *join) newSide(ctx *verb.Context, side int, input string) (verb.Operator, error) {
	s := &sideStep{ctx: ctx, side: uint8(side), key: ctx.Program(j.sides[side].Key)}
	s.merged = j.Kind == foreignKey || j.looksUpRows()
	if j.Broadcast {
		s.replicas = replicaKeys()
	}
	if p := ctx.Pairing; p != nil && p.Key[side] != nil {
		s.useLookupKey(p)
	}
	if j.Kind == foreignKey && side == verb.Left && !j.Ordered && !j.Broadcast && s.pairing == nil && ctx.Answer == nil {
		s.departed = new(departedRows)
	}
	apply, reject, class := s.streamRecord, ctx.Reject, byte(1)
	if j.sides[side].Shape.Table { // tables come before streams
		apply, reject, class = s.tableChange, change.RejectRows(reject), 0
	}
	// In a row lookup, both sides are tables. The left one sorts like a stream, after the right one,
	// so that a left row sees a right change of the same millisecond.
	if j.looksUpRows() && side == verb.Left {
		class = 1
	}
	// The records need new origins if the join sorts by due time (Ordered), or if this side has event
	// time and merges several inputs. Such a side has another name than the input.
	if own := &j.sides[side]; j.Ordered || own.Shape.Timed && own.Name != input {
		s.prefix = append(append([]byte{class}, input...), 0)
	}
	s.Each = step.NewEach(ctx.Validator().Around(verb.Func(func(b *record.Batch, r *record.Record) (bool, error) {
		return false, apply(b, r)
	})), reject)
	return s, nil
}

// Process implements verb.Operator. A row whose join key changes gives two results, so the batch
// cannot be rewritten in place. The results are collected in s.out, which then replaces its
// records.
func (s *sideStep) Process(b *record.Batch) error {
	s.out = s.out[:0]
	if err := s.Each.Process(b); err != nil {
		return err
	}
	b.Records, s.out = s.out, b.Records
	return nil
}

// Advance implements verb.Timed for the table of a join with at: latest. The stream must wait for
// that table while it reads its initial rows (w.Loading), but never for its event time. So the
// table's watermark is moved to the end of time. Only a side for which verb.TwoInputs.Watermarks is
// set gets this call.
func (*sideStep) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	w.Time, w.Front = record.EndOfTime, record.LastFront()
	return verb.Progress{Watermark: w}, nil
}

// streamRecord sends a record of a stream to its join key. It drops a tombstone.
func (s *sideStep) streamRecord(b *record.Batch, r *record.Record) error {
	if r.Value == nil {
		return nil
	}
	key, err := s.keyOf(b, r)
	if err == nil {
		s.send(b, r, key, &envelope{row: r.Value})
	}
	return err
}

// tableChange sends the new row of a change to its join key, and removes the old row if that had
// another one. A final change goes to the join key of its row.
//
// If the key expression fails for a row, the row counts as absent. The error is held until the
// checkpoint, and is cancelled if the row changes before then; see package failing. Retract cancels
// the error of the old row, and Begin names the new row for the error that tableChange returns.
func (s *sideStep) tableChange(b *record.Batch, r *record.Record) error {
	before, after, err := change.Rows(r.Value)
	if err != nil {
		return err
	}
	if change.IsFinal(r.Value) {
		if key, takesPart, _ := s.rowKey(b, r, before); takesPart {
			s.send(b, r, key, &envelope{row: before, final: true})
		}
		return nil
	}

	if s.key == nil && s.pairing == nil {
		s.send(b, r, joinKey{text: r.Key}, &envelope{row: after})
		return nil
	}

	// The old row is removed even if its key fails, and then under the null key. It may be stored
	// there: a guard, which turns an error into null, may have applied when the row came, and been
	// removed by an edit since.
	oldKey, _, _ := s.rowKey(b, r, before)
	was := before != nil
	s.ctx.Failing.Retract(r, failing.ID{Key: r.Key, Row: before})
	newKey, is, err := s.rowKey(b, r, after)
	if err != nil {
		s.ctx.Failing.Begin(r.Group, failing.ID{Key: r.Key, Row: after})
		deletion.MarkFailed(r)
	}
	if s.departed != nil && was && !is {
		s.departed.add(r.Key, oldKey)
	} else if s.departed != nil && is && !was {
		oldKey, was = s.departed.take(r.Key)
	}

	var move stage.Move
	if was && is {
		move = s.moveBetween(oldKey, newKey)
	}
	if was && (move != 0 || !is) {
		s.send(b, r, oldKey, s.removal(before, move))
	}
	if is {
		s.send(b, r, newKey, &envelope{row: after, move: move})
	}
	return err
}

// moveBetween returns envelope.move for an update of a row. It is 0 if the join key stays the same.
// Otherwise it is AnyMove, unless the results pass the stage Merge. That stage needs a hash of the
// two keys to match the removal under the old key with the insertion under the new one.
func (s *sideStep) moveBetween(from, to joinKey) stage.Move {
	switch {
	case change.Same(from.text, to.text) && from.nullPart == to.nullPart:
		return 0
	case s.merged:
		return stage.MoveBetween(from.text, to.text)
	}
	return stage.AnyMove
}

// removal returns the envelope by which a row leaves its join key. It normally has no row. A lane
// needs the old row to compute its lookup key, so there the envelope keeps the row and is marked as
// final; see lanes.go.
func (s *sideStep) removal(row []byte, move stage.Move) *envelope {
	e := &envelope{move: move}
	if s.pairing != nil && s.pairing.KeepsOrder {
		e.row, e.final = row, true
	}
	return e
}

// joinKey is the key by which a record is joined.
type joinKey struct {
	// text has the bytes that step.Rekey would give, and is nil for null.
	text []byte
	// nullPart is true if the join key is a list or an object with a null in it, and so matches
	// nothing.
	nullPart bool
}

// rowKey returns the join key of one row of a change, and whether the row takes part in the join.
func (s *sideStep) rowKey(b *record.Batch, r *record.Record, value []byte) (key joinKey, takesPart bool, err error) {
	if value == nil {
		return key, false, nil
	}
	s.row = *r
	s.row.Value = value
	key, err = s.keyOf(b, &s.row)
	return key, err == nil, err
}

// keyOf returns the join key of r: the optimizer's lookup key if there is one, or else the value of
// the side's key expression, or else the record's own key. A string is used as it is, and any other
// value as JSON.
func (s *sideStep) keyOf(b *record.Batch, r *record.Record) (joinKey, error) {
	if s.pairing != nil {
		return s.lookupKey(b, r)
	}
	if s.key == nil {
		return joinKey{text: r.Key}, nil
	}
	s.ctx.Frame.Load(r)
	v, err := s.key.Eval(s.ctx.Frame)
	switch {
	case err != nil || v.IsNull():
		return joinKey{}, err
	case v.Kind() == row.IsString:
		return joinKey{text: present(v.Text())}, nil
	case s.key.Canonical():
		s.buf, err = v.AppendCanonical(s.buf[:0])
	default:
		s.buf, err = v.AppendJSON(s.buf[:0])
	}
	return joinKey{text: format.Copy(b, s.buf), nullPart: v.ContainsNull()}, err
}

// pruned returns a row without the columns that select does not read. If there is a key expression,
// the row must be the last one that keyOf has seen.
func (s *sideStep) pruned(b *record.Batch, value []byte) []byte {
	if s.ctx.Prune == nil || value == nil {
		return value
	}
	if s.key == nil {
		s.row.Value = value
		s.ctx.Frame.Load(&s.row)
	}
	return s.ctx.Prune(b, value)
}

// send adds a result for r. A record with a null join key is routed by its own key or its partition,
// so that such records do not all meet in one subtask.
func (s *sideStep) send(b *record.Batch, r *record.Record, by joinKey, e *envelope) {
	e.row = s.pruned(b, e.row)
	s.out = append(s.out, *r)
	out, key := &s.out[len(s.out)-1], by.text
	e.key, e.nullKey, e.nullPart = r.Key, key == nil, by.nullPart
	if e.nullKey {
		if key = r.Key; key == nil {
			key = format.Copy(b, strconv.AppendInt(s.buf[:0], int64(r.Partition), 10))
		}
	}
	if r.Key == nil || !bytes.Equal(key, r.Key) {
		out.Key, out.Group = key, record.NoGroup
	}
	out.Side = s.side
	if s.prefix != nil { // the side comes last, and only separates the two copies of a self-join
		origin := append(b.Alloc(len(s.prefix) + r.OriginSize(s.ctx.Sources) + 1)[:0], s.prefix...)
		out.Stamp = b.LendStamp(r.Due(), append(r.AppendOrigin(origin, s.ctx.Sources), s.side))
	}
	if s.replicas != nil {
		s.spread(b, e)
		return
	}
	out.Value = e.append(b.Alloc(e.sizeBound())[:0], key)
}
