package retract

import (
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// handler applies the changes of a table to their groups.
//
// A change whose new row is rejected still retracts its old row and has a result. The handler therefore
// applies on_error itself, and returns only fatal errors.
type handler struct {
	ctx    *verb.Context
	groups verb.Table
	// keys tracks when each group expires. It is nil if groups never do.
	keys         *expiry.Keys
	arguments    *accumulate.Arguments
	accumulators *accumulate.Accumulators
	formulas     *accumulate.Evaluator
	counted      []*counted
	// folded are the fields that sum distinct values, or take their variance. Their trees count the
	// rows of each value, only to tell when a value first appears or is gone. Their results come from
	// the accumulator.
	folded []*counted
	edges  []*edge
	// open has the groups whose results wait for the barrier (open.go). It is nil if each change
	// has a result.
	open *openGroups
	// group is that of the current call, and stored is the memory that it was read into.
	group  group
	stored []byte
	// row, results and buf are scratch memory.
	row     record.Record
	results []row.Value
	buf     []byte
}

// newHandler opens the tables, and divides the fields into edges, folded and counted fields, and
// those that need only the accumulator. A field whose result comes from a tree gets the accumulator
// of count_distinct as a placeholder: that is only a number, which Accumulators.Add and
// Accumulators.Retract leave alone.
//
// The caller (compile.go) sets the fields formulas and open afterwards. Both may be nil.
func newHandler(ctx *verb.Context, columns accumulate.Columns, ttl expiry.TTL) (h *handler, err error) {
	h = &handler{ctx: ctx, arguments: columns.Bind(ctx), results: make([]row.Value, len(columns))}
	if h.groups, err = ctx.Table(groupsTable); err != nil {
		return nil, err
	}
	if h.keys, err = expiry.Open(ctx, ttl); err != nil {
		return nil, err
	}
	table, err := ctx.Table(countedTable)
	if err != nil {
		return nil, err
	}
	fields, tree := columns.Fields(), btree.New(table)
	for i, column := range columns {
		switch {
		case isEdge(column.Function):
			h.edges = append(h.edges, newEdge(i, column, tree))
			fields[i].Function = accumulate.CountDistinct.String() // an accumulator that ignores its values
		case column.Function.FoldsDistinct():
			h.folded = append(h.folded, newCounted(i, column, tree, h))
		case isCounted(column.Function):
			h.counted = append(h.counted, newCounted(i, column, tree, h))
			fields[i].Function = accumulate.CountDistinct.String() // only a count, which the handler sets
		}
	}
	h.accumulators, err = accumulate.New(fields)
	return h, err
}

// Ahead implements step.Ahead. It prefetches the groups of the records. It prefetches the roots of
// their trees too, but only if the state often misses the cache (tables.Fetching), because computing
// those keys does not pay otherwise.
func (h *handler) Ahead(records []record.Record) int {
	n := h.groups.Warm(records, h.ctx.Group)
	if tables.Fetching(h.groups) {
		for _, field := range h.counted {
			field.tree.WarmRoots(records[:n], h.ctx.Group, field.name)
		}
	}
	return h.keys.Ahead(records[:n])
}

// Record implements keyed.Handler.
func (h *handler) Record(c *keyed.Call, r *record.Record) error {
	before, after, err := change.Rows(r.Value)
	if err != nil {
		return err
	}
	if err := h.keys.RenewByChange(c, r, before, after); err != nil {
		return step.Fatal(err)
	}

	if change.IsFinal(r.Value) {
		return step.Fatal(h.makeFinal(c, r, before))
	}
	return step.Fatal(h.change(c, r, before, after))
}

// change takes the row before out of its group, and adds the row after. Either may be nil. If the
// group may stay open in memory (open.go), its result waits for the barrier. Otherwise the group is
// stored. If several changes of the key have the same due time, only the last one (LastOfStep)
// emits the result.
func (h *handler) change(c *keyed.Call, r *record.Record, before, after []byte) error {
	last, err := c.LastOfStep()
	if err != nil {
		return err
	}
	open, place := h.open.find(c.Key)
	if open != nil {
		h.group = open.group
	} else if err := h.load(c); err != nil {
		return err
	}
	existed := h.group.rows > 0
	// The result of the group is replaced, so an error of the old result is cancelled. Errors of a
	// table's rows count only at the checkpoint; see package failing.
	if existed {
		h.ctx.Failing.Retract(r, failing.ID{Key: c.Key})
	}
	if err := h.apply(c, r, before, -1); err != nil {
		return err
	}
	if err := h.apply(c, r, after, 1); err != nil {
		return err
	}
	for _, field := range h.edges {
		if err := field.apply(c); err != nil {
			return err
		}
	}
	if h.open.takes(open, !existed) {
		h.open.put(open, place, &h.group, r)
		return nil
	}
	if last {
		if err := h.emit(c, r); err != nil {
			return err
		}
	}
	return h.save(c)
}

func (h *handler) save(c *keyed.Call) error {
	if h.group.rows == 0 {
		return h.groups.Delete(c.Group, c.Key)
	}
	h.buf = h.group.append(h.buf[:0])
	return h.groups.Put(c.Group, c.Key, h.buf)
}

func (h *handler) load(c *keyed.Call) error {
	stored, found, err := h.groups.Get(c.Group, c.Key)
	if err != nil || !found {
		h.group = group{accumulator: h.accumulators.Empty()}
		return err
	}
	h.stored = append(h.stored[:0], stored...)
	h.group, err = readGroup(h.stored)
	return err
}

// apply adds a row with weight 1, and retracts it with weight -1. A row that was rejected when it was
// new fails in the same way when it is old, which cancels its error. A valid row that was rejected
// under plan version 0 was never added and so is not retracted; see lacksRow.
func (h *handler) apply(c *keyed.Call, r *record.Record, value []byte, weight int64) error {
	if value == nil {
		return nil
	}
	values, err := h.evaluate(r, value)
	if err == nil && weight < 0 {
		if lacks, err := h.lacksRow(c, values); err != nil || lacks {
			return err
		}
	}

	g := &h.group
	switch {
	case err == nil:
		err = h.fold(c, values, weight)
	case weight > 0:
		h.ctx.Failing.Begin(c.Group, failing.ID{Key: c.Key, Row: value})
		return step.Refuse(h.ctx.Reject, r, err)
	default:
		h.ctx.Failing.Retract(r, failing.ID{Key: c.Key, Row: value})
		return nil
	}
	g.rows += weight
	if err != nil {
		return err
	}
	for _, field := range h.edges {
		field.note(values[field.column], weight)
	}
	for _, field := range h.counted {
		added, err := field.add(c, values[field.column], weight)
		if err != nil {
			return err
		}
		count := h.accumulators.Count(g.accumulator, field.column) + added
		h.accumulators.SetCount(g.accumulator, field.column, count)
	}
	return nil
}

// fold changes the accumulator of the group. A field in h.folded counts each distinct value once, so
// it gets null in place of a value that another row of the group has too.
func (h *handler) fold(c *keyed.Call, values []row.Value, weight int64) (err error) {
	for _, field := range h.folded {
		added, err := field.add(c, values[field.column], weight)
		if err != nil {
			return err
		}
		if added == 0 {
			values[field.column] = row.Value{}
		}
	}
	if g := &h.group; weight > 0 {
		g.accumulator, err = h.accumulators.Add(g.accumulator, values, nil)
	} else {
		g.accumulator, err = h.accumulators.Retract(g.accumulator, values)
	}
	return err
}

// evaluate returns the arguments of the aggregates for value, which is one row of the change r. It
// also fails if the row gives no valid time for the option final_at, which says when its group
// becomes final.
func (h *handler) evaluate(r *record.Record, value []byte) (values []row.Value, err error) {
	defer step.Recover(&err)
	h.row = *r
	h.row.Value = value
	if _, err := h.keys.TimeOf(&h.row); err != nil {
		return nil, err
	}
	return h.arguments.Eval(&h.row)
}

// emit passes on the row of the group. A group has no row while it is empty or a result fails.
func (h *handler) emit(c *keyed.Call, r *record.Record) (err error) {
	h.group.result = nil
	if h.group.rows > 0 {
		if h.group.result, err = h.result(c); err != nil {
			h.ctx.Failing.Begin(c.Group, failing.ID{Key: c.Key})
			err = step.Refuse(h.ctx.Reject, r, err)
		}
	}
	c.Pass(h.group.result)
	return err
}

// result encodes the row of the current group, in the memory of the batch. The results from the
// trees replace those of the accumulator, and the formulas are then computed from them all.
func (h *handler) result(c *keyed.Call) (_ []byte, err error) {
	if err := h.accumulators.Results(h.group.accumulator, h.results); err != nil {
		return nil, err
	}
	for _, field := range h.counted {
		if h.results[field.column], err = field.result(c, h.results[field.column].Int()); err != nil {
			return nil, err
		}
	}
	for _, field := range h.edges {
		if h.results[field.column], err = field.result(c); err != nil {
			return nil, err
		}
	}
	fields, err := h.formulas.Row(h.results, 0) // no columns precede the results of the aggregates
	if err != nil {
		return nil, err
	}
	if h.buf, err = h.ctx.Output.Append(h.buf[:0], fields); err != nil {
		return nil, err
	}
	return format.Copy(c.Batch, h.buf), nil
}
