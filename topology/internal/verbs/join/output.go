package join

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/failedrow"
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// output computes the results of a join, and reports its rejected records. All handlers embed it.
type output struct {
	*join
	ctx     *verb.Context
	project step.Project
	// condition is nil without join.on.
	condition *expression.Program
	// pairing evaluates what the optimizer has derived for the join, such as filters and a lookup
	// key.
	pairing *pairing.Evaluator
	// result and halves are the records that select sees.
	result record.Record
	halves [2]record.Record
	// hasMatched is true once a pair has had both sides. Until then the join counts its input rows
	// and keeps example keys, for a notice that the keys of the two sides never match. A broadcast
	// compares no keys, and join.exists may well find nothing, so there it is true from the start.
	hasMatched bool
	// rate has the left rows that are not yet added to the rate of matches. awaitsMatch is true if
	// there was no match since the last left row, and isMissing if the last batch had none.
	rate                   rates.Counts
	awaitsMatch, isMissing bool
	// lookedUp is empty without at: as_of; see missed_versions.go.
	lookedUp lookedUp
}

func newOutput(ctx *verb.Context, j *join) *output {
	o := &output{join: j, ctx: ctx, project: step.Project{Frame: ctx.Frame, Schema: ctx.Output}}
	o.condition, o.hasMatched = ctx.Program(j.on), j.Broadcast || j.exists
	o.pairing = pairing.NewEvaluator(ctx.Pairing)
	for _, e := range j.columns {
		o.project.Values = append(o.project.Values, ctx.Program(e))
	}
	return o
}

// show sets what expressions see. result has the key and the timestamp of the result. In a broadcast,
// that key only names a replica, so expressions see the key of the left row instead. o.result gets an
// empty value, because step.Project would skip a nil one as a tombstone. watchPair updates
// hasMatched.
func (o *output) show(result *record.Record, pair [2]half) {
	o.watchPair(&pair)
	var sides [2]*record.Record
	for i, h := range pair {
		if h.Value != nil {
			o.halves[i].Key, o.halves[i].Value, sides[i] = h.Key, h.Value, &o.halves[i]
		}
	}
	o.ctx.Frame.SetSides(sides[verb.Left], sides[verb.Right])
	o.result.Key, o.result.Timestamp, o.result.Value = result.Key, result.Visible(), []byte{}
	if o.Broadcast {
		o.result.Key = pair[verb.Left].Key
	}
}

// row evaluates select.
func (o *output) row(c *keyed.Call, result *record.Record, pair [2]half) ([]byte, error) {
	o.show(result, pair)
	if _, err := o.project.Apply(c.Batch, &o.result); err != nil {
		return nil, fmt.Errorf("select.%w", err)
	}
	return o.result.Value, nil
}

// rowOrReject evaluates select for a pair. If select fails, it applies on_error to this pair alone
// and returns nil. Handlers use it where they cannot reject the whole record, because that has
// other results too, or must still be applied to the state.
func (o *output) rowOrReject(c *keyed.Call, result *record.Record, pair [2]half) ([]byte, error) {
	value, cause := o.row(c, result, pair)
	if cause == nil {
		return value, nil
	}
	return nil, o.rejectPair(result, pair, cause)
}

// rejectPair applies on_error to a pair. The dead letter is {left, right}.
func (o *output) rejectPair(result *record.Record, pair [2]half, cause error) error {
	dead := *result
	if o.Broadcast {
		dead.Key, dead.Group = bytes.Clone(pair[verb.Left].Key), record.NoGroup
	}
	var err error
	if dead.Value, err = o.pairAsJSON(pair); err != nil {
		return step.Fatal(err)
	}
	return step.Fatal(step.Refuse(o.ctx.Reject, &dead, cause))
}

// showingPair adds a pair to its error, for a handler that rejects only the left record.
func (o *output) showingPair(pair [2]half, cause error) error {
	text, err := o.pairAsJSON(pair)
	if err != nil {
		return cause
	}
	return failedrow.Showing(text, cause)
}

// pairAsJSON returns the object {left, right}.
func (o *output) pairAsJSON(pair [2]half) (text []byte, err error) {
	text = []byte(`{"left":`)
	for i, after := range [2]string{`,"right":`, "}"} {
		if text, err = o.Values[i].AppendJSON(text, pair[i].Value); err != nil {
			return nil, err
		}
		text = append(text, after...)
	}
	return text, nil
}

// tableRow returns the result of a left row of a table with its right row, which may be absent. It
// returns nil if the left row is absent, if an inner join has no match, or if select has failed.
//
// An error is held until the checkpoint, and a further change of the same result cancels it; see
// package failing. In a join with final rows, errors count at once.
func (o *output) tableRow(c *keyed.Call, result *record.Record, pair [2]half) ([]byte, error) {
	// With final rows, a new row can have the key of a final one. Its change must not cancel the
	// error of the final row, so no error is held.
	if !o.FinalRows {
		id := failing.ID{Key: c.Key, Row: pair[verb.Left].Key}
		o.ctx.Failing.Retract(result, id)
		o.ctx.Failing.Begin(c.Group, id)
		defer o.endTableRow(result)
	}

	matches, err := o.matchesOrReject(result, pair)
	if err != nil || pair[verb.Left].Value == nil || !matches && o.Type == innerJoin {
		return nil, err
	}
	if !matches {
		pair[verb.Right] = half{}
	}
	return o.rowOrReject(c, result, pair)
}

// endTableRow ends the work on a result for package failing. If an error is being held, it marks
// the result as a deletion that this error has caused.
func (o *output) endTableRow(result *record.Record) {
	if o.ctx.Failing.HasHeld() {
		deletion.MarkFailed(result)
	}
	o.ctx.Failing.End()
}

// unwrapping wraps reject for records with envelopes. It gives a record its original key and value
// back before it passes it to reject, and converts a typed row to JSON.
func (o *output) unwrapping(reject step.Reject) step.Reject {
	return func(r *record.Record, cause error) error {
		if r.Value == nil { // a timer
			return reject(r, cause)
		}
		e, err := open(r)
		if err != nil {
			return err
		}
		own := *r
		own.Key, own.Value, own.Side = e.key, e.row, 0
		if e.key != nil {
			own.Group = record.NoGroup
		}
		if e.row != nil && o.sides[r.Side].Shape.Format == format.Row {
			if own.Value, err = o.Values[r.Side].AppendJSON(nil, e.row); err != nil {
				return err
			}
		}
		return reject(&own, cause)
	}
}

// late applies on_late to a record with an envelope.
func (o *output) late(r *record.Record) error {
	return step.Fatal(o.unwrapping(o.ctx.Late)(r, &eventtime.LateError{Time: r.Timestamp, Watermark: r.Due()}))
}

// passAs emits r, the record of the call, with a new value, as c.Pass does. The emitted record has
// the key and the key group of result.
func passAs(c *keyed.Call, r, result *record.Record, value []byte) {
	key, group := r.Key, r.Group
	r.Key, r.Group = result.Key, result.Group
	c.Pass(value)
	r.Key, r.Group = key, group
}

// load returns the row of the call's key in a table. It is valid until the next call on that table.
func load(c *keyed.Call, rows verb.Table) (half, error) {
	value, found, err := rows.Get(c.Group, c.Key)
	if err != nil || !found {
		return half{}, err
	}
	return half{Key: c.Key, Value: present(value)}, nil
}

// store sets the row of the call's key in a table, or deletes it for nil.
func store(c *keyed.Call, rows verb.Table, row []byte) error {
	if row == nil {
		return rows.Delete(c.Group, c.Key)
	}
	return rows.Put(c.Group, c.Key, row)
}
