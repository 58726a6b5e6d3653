package aggregate

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/combine"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file has both ends of the option pre_aggregate: folder combines records of one key into a
// partial result, and fold.merge adds that result to the state of the key.
//
// A sum refuses the value with which it would overflow, so the order of the values matters. A partial
// result therefore has no subtotal. It lists the terms of each column, which are the argument values
// that can still change the column, and the aggregate adds them one by one.
//
// For each column, a partial result has a count (uvarint), the length of the terms (uvarint), and
// the terms. Only a count column has a count above 0. A term is what row.Value.PutFixed writes,
// followed by the value's Text, such as the bytes of a string. Unaligned checkpoints store these
// bytes.

// compileCombiner returns the pre-aggregation for the option pre_aggregate. It runs before records
// move to the subtask of their key, and turns several records of one key into one partial result,
// such as the count 3. The result is nil if the operator needs each single record.
func compileCombiner(c *verb.Compiler, columns accumulate.Columns, layout *Layout) *verb.Combiner {
	if reason := needsEveryRecord(c, columns, layout); reason != "" {
		combine.Refuse(c, reason)
		return nil
	}
	combiner := &verb.Combiner{
		Form: "terms 1 " + columns.Fields().Form(), Enabled: c.Args.Get(combine.Option).Text == "true",
		New: func(ctx *verb.Context) (verb.Operator, error) {
			f := &folder{arguments: columns.Bind(ctx)}
			for _, c := range columns {
				f.columns = append(f.columns, partialColumn{function: Function(c.Function)})
			}
			return combine.New(f, ctx.Validator()), nil
		},
	}
	for _, c := range columns {
		if c.Function == accumulate.Sum || c.Function == accumulate.Avg {
			combiner.MayFail = "the total of " + c.Name + " may overflow"
		}
	}
	return combiner
}

// needsEveryRecord returns the reason why the operator cannot merge partial results, or "".
func needsEveryRecord(c *verb.Compiler, columns accumulate.Columns, layout *Layout) string {
	switch {
	case !layout.Time: // Time is true only with emit: on_checkpoint
		return "the aggregate emits a row for every record; add emit: on_checkpoint or a window, or remove pre_aggregate"
	case c.In.Timed:
		return "the input has event time, so its records are sorted one by one; use a window, or remove pre_aggregate"
	case layout.Life != nil && layout.Life.By == EventTime:
		return "ttl needs the timestamp of every record; add ttl_time: processing, or remove pre_aggregate"
	}
	for _, column := range columns {
		if f := Function(column.Function); f == CountDistinct || f.isSummary() {
			return f.String() + " needs every value in an aggregate without a window; move " + column.Name +
				" to another operator, or remove pre_aggregate"
		}
	}
	return ""
}

// partialColumn is one column of a partial result.
type partialColumn struct {
	function Function
	count    uint64
	terms    []byte
	// best is the only term of min or max, and order compares new values with it.
	best  row.Value
	order accumulate.Order
}

// add adds a value that is not null. For a count, v tells whether the record counts, and no term is
// stored. A sum or an avg appends v as a further term. The other functions keep a single term: first
// never replaces it, last always does, and min and max do if v is smaller or greater.
func (c *partialColumn) add(v row.Value) {
	switch f := c.function; {
	case f == Count:
		if v.Bool() {
			c.count++
		}
		return
	case f == Sum || f == Avg:
		// A float may still carry the text that it was read from. The sum uses only the number, so
		// dropping the text saves parsing it again.
		if v.HasLiteral() {
			v = row.OfFloat(v.Float())
		}
	case len(c.terms) == 0: // the first value is always kept
	case f == First:
		return
	case f == Last, c.isBetter(v):
		c.terms = c.terms[:0]
	default:
		return
	}
	var fixed [row.FixedSize]byte
	v.PutFixed(fixed[:])
	c.terms = append(append(c.terms, fixed[:]...), v.Text()...)
	if c.function == Min || c.function == Max {
		c.best = accumulate.Comparable(row.Fixed(c.terms, c.terms[row.FixedSize:]))
	}
}

// isBetter reports whether min or max prefers v to the term so far.
func (c *partialColumn) isBetter(v row.Value) bool {
	order := c.order.Compare(accumulate.Comparable(v), c.best)
	return order != 0 && order > 0 == (c.function == Max)
}

// folder builds the partial result of one key, with one partialColumn for each field. It implements
// combine.Folder.
type folder struct {
	arguments *accumulate.Arguments
	columns   []partialColumn
	// values are those of the last Read.
	values []row.Value
	buf    []byte
}

// Pane implements combine.Folder. This aggregate has no windows, so all records are in one pane.
func (*folder) Pane(*record.Record) (pane int64, ok bool) { return 0, true }

// Read implements combine.Folder.
func (f *folder) Read(r *record.Record) (err error) {
	f.values, err = f.arguments.Eval(r)
	return err
}

// Add implements combine.Folder.
func (f *folder) Add() (size int, err error) {
	for i := range f.columns {
		if !f.values[i].IsNull() {
			f.columns[i].add(f.values[i])
		}
		size += len(f.columns[i].terms)
	}
	return size, nil
}

// Take implements combine.Folder.
func (f *folder) Take() []byte {
	f.buf = f.buf[:0]
	for i := range f.columns {
		c := &f.columns[i]
		f.buf = append(binary.AppendUvarint(binary.AppendUvarint(f.buf, c.count), uint64(len(c.terms))), c.terms...)
		c.count, c.terms = 0, c.terms[:0]
	}
	return f.buf
}

var errCorruptPartial = errors.New("the partial result is corrupt")

// merge adds a partial result of the pre-aggregation to the total of its key. The original records
// are no longer available, so on_error cannot apply to them, and every error ends the attempt.
func (f *fold) merge(r *record.Record) error {
	group := f.ctx.Group(r)
	entry, found, err := f.upsert(group, r.Key)
	if err != nil {
		return step.Fatal(err)
	}
	if f.uptime != nil {
		entry = f.renewByUptime(group, entry, found)
	}
	f.header.noteRecord(entry, r.Visible())
	acc, err := f.addPartial(entry[f.header.size:], r.Value)
	if err != nil {
		return step.Stop(fmt.Errorf("the pre-aggregated records up to offset %d of partition %d cannot be processed: %w; "+
			"remove %s, so that on_error applies to each record", r.Offset, r.Partition, err, combine.Option))
	}
	return f.store(group, r.Key, acc)
}

// addPartial folds a partial result into an accumulator.
func (f *fold) addPartial(acc, partial []byte) (_ []byte, err error) {
	defer step.Recover(&err)
	for i := range f.layout.Fields {
		count, n := binary.Uvarint(partial)
		size, m := binary.Uvarint(partial[max(n, 0):])
		// The count or the length is not a valid uvarint, or the terms would end beyond the data.
		if n <= 0 || m <= 0 || size > uint64(len(partial)-n-m) {
			return nil, errCorruptPartial
		}
		terms := partial[n+m:][:size]
		partial = partial[n+m+len(terms):]
		if f.layout.Fields[i].Function == Count.String() {
			f.addCount(acc, i, int64(count))
		} else if acc, err = f.addTerms(acc, i, terms); err != nil {
			return nil, err
		}
	}
	if len(partial) > 0 {
		return nil, errCorruptPartial
	}
	return acc, nil
}

// addTerms adds the encoded terms of one column to acc, one by one. It fails at a term with which a
// sum would overflow.
func (f *fold) addTerms(acc []byte, column int, terms []byte) (_ []byte, err error) {
	for len(terms) > 0 {
		if len(terms) < row.FixedSize || row.TextSize(terms) > uint64(len(terms)-row.FixedSize) {
			return nil, errCorruptPartial
		}
		end := row.FixedSize + int(row.TextSize(terms))
		v := row.Fixed(terms, terms[row.FixedSize:end:end])
		if err := f.accumulators.AdmitOne(acc, column, v); err != nil {
			return nil, err
		}
		if acc, err = f.accumulators.AddOne(acc, column, v, 1); err != nil {
			return nil, err
		}
		terms = terms[end:]
	}
	return acc, nil
}
