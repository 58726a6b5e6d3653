package match

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// evaluator computes the conditions and the results for one subtask, and the cells: the values that
// a partial match, or run, stores in place of its records.
//
// It evaluates the argument of a reference only for the records that the reference covers. With the
// pattern "order payment", order.total is never evaluated for a payment, which may lack that field.
//
// A formula's operands are the references that it reads. Its scope runs it on a row with one column
// for each operand. A condition that reads only the current record has no scope (formula.go).
type evaluator struct {
	ctx                *verb.Context
	conditions, fields []boundFormula
	// references has an element for each of plan.references, and cells for each of plan.cells.
	references, cells []*boundReference
	// record is the current record, and turn counts the records. A cached result is valid if it has
	// the current turn.
	record *record.Record
	turn   int64
	// bytes and lists hold the cells that the current record has changed.
	bytes []byte
	lists [][]byte
	// operands and columns are scratch memory.
	operands, columns []row.Value
}

// boundFormula is a formula that is ready to run in one subtask.
type boundFormula struct {
	*formula
	runnable *expression.Program
	frame    *expression.Frame
	// input holds the row of the operands, which frame reads if the formula has a scope.
	input record.Record
	// fits caches the result of a condition that reads only the current record, and so is the same
	// for all runs. It is valid while turn equals evaluator.turn.
	fits bool
	turn int64
}

// boundReference is a reference that is ready to run in one subtask.
type boundReference struct {
	*reference
	codec *cellCodec
	// program computes the argument of a positional reference (first or last), which selects one
	// record. arguments computes those of an aggregate, such as sum. Only one of the two is set.
	program   *expression.Program
	arguments *accumulate.Arguments
	// element caches the result of program, as a row of one column, and values caches the result of
	// arguments. The cache is valid while turn equals evaluator.turn.
	element []byte
	values  []row.Value
	turn    int64
}

func newEvaluator(p *plan, ctx *verb.Context) (*evaluator, error) {
	e := &evaluator{ctx: ctx, conditions: bindFormulas(p.conditions, ctx), fields: bindFormulas(p.fields, ctx)}
	for _, r := range p.references {
		codec, err := newCellCodec(r.Cell)
		if err != nil {
			return nil, err
		}
		b := &boundReference{reference: r, codec: codec}
		if r.Positional {
			b.program = ctx.Program(r.column.Argument)
		} else {
			b.arguments = accumulate.Columns{r.column}.Bind(ctx)
			codec.aggregate.RunIn(ctx)
		}
		e.references = append(e.references, b)
	}
	for _, r := range p.cells {
		e.cells = append(e.cells, e.references[r.index])
	}
	return e, nil
}

// bindFormulas prepares formulas for a subtask. A formula without a scope runs on the current
// record, in the frame of the operator. Any other gets its own frame for the row of its operands.
func bindFormulas(formulas []*formula, ctx *verb.Context) (bound []boundFormula) {
	for _, f := range formulas {
		if f.scope == nil {
			bound = append(bound, boundFormula{formula: f, runnable: ctx.Program(f.program), frame: ctx.Frame})
		} else {
			bound = append(bound, boundFormula{formula: f, runnable: f.program, frame: f.scope.Frame(nil)})
		}
	}
	return bound
}

// load makes r the current record. It reuses the memory of the cells that e.take has returned.
func (e *evaluator) load(r *record.Record) {
	clear(e.lists)
	e.record, e.turn, e.bytes, e.lists = r, e.turn+1, e.bytes[:0], e.lists[:0]
	e.ctx.Frame.Load(r)
}

// read evaluates the argument of r, once for each record.
func (e *evaluator) read(r *boundReference) (err error) {
	if r.turn == e.turn {
		return nil
	}
	r.turn = e.turn
	if !r.Positional {
		r.values, err = r.arguments.Eval(e.record)
		return err
	}
	v, err := r.program.Eval(e.ctx.Frame)
	if err != nil {
		return columnerror.Wrap(r.Name, err)
	}
	r.element, err = r.codec.schema.Append(r.element[:0], []row.Value{v})
	return err
}

// extend returns the cell of r after the pattern variable has taken the current record. It returns
// the cell unchanged if r reads the records of another variable, or if the cell can no longer change.
// It also does so if variable is empty, which is how select reads a cell without adding a record.
func (e *evaluator) extend(r *boundReference, cell []byte, variable string) (_ []byte, err error) {
	if variable == "" || !r.covers(variable) || r.codec.final(cell) {
		return cell, nil
	}
	if err := e.read(r); err != nil {
		return nil, err
	}
	start := len(e.bytes)
	if r.Positional {
		e.bytes = r.codec.appendPosition(e.bytes, cell, r.element)
	} else {
		e.bytes, err = r.codec.appendAggregate(e.bytes, cell, r.values)
	}
	return e.bytes[start:], err
}

// take returns the cells of a run as they are once variable has taken the current record.
func (e *evaluator) take(cells [][]byte, variable string) ([][]byte, error) {
	start := len(e.lists)
	for i, r := range e.cells {
		cell, err := e.extend(r, cells[i], variable)
		if err != nil {
			return nil, err
		}
		e.lists = append(e.lists, cell)
	}
	return e.lists[start:], nil
}

// operand returns the value of o for a run with the given cells, as if variable had taken the
// current record. With o.current, the value comes straight from that record, and there is no cell.
func (e *evaluator) operand(o operand, cells [][]byte, variable string) (row.Value, error) {
	r := e.references[o.index]
	if o.current {
		if err := e.read(r); err != nil {
			return row.Value{}, err
		}
		return r.codec.schema.Get(r.element, 0)
	}
	cell, err := e.extend(r, cells[o.cell], variable)
	if err != nil {
		return row.Value{}, err
	}
	return r.codec.value(cell)
}

// eval computes f as if variable had taken the current record. variable is empty if f is a field
// of select.
func (e *evaluator) eval(f *boundFormula, cells [][]byte, variable string) (v row.Value, err error) {
	if f.scope == nil {
		return f.runnable.Eval(f.frame)
	}
	used := len(e.bytes)
	e.operands = e.operands[:0]
	for _, o := range f.operands {
		if v, err = e.operand(o, cells, variable); err != nil {
			return v, err
		}
		e.operands = append(e.operands, v)
	}
	if f.input.Value, err = f.shape.Fields.Append(f.input.Value[:0], e.operands); err != nil {
		return v, err
	}
	e.bytes = e.bytes[:used]
	f.frame.Load(&f.input)
	return f.runnable.Eval(f.frame)
}

// lacks reports whether f reads a cell whose value is unknown, because an edit added the cell after
// the run had started. Such a condition is false, and such a field of select is null.
func (f *formula) lacks(cells [][]byte) bool {
	return slices.ContainsFunc(f.operands, func(o operand) bool { return !o.current && string(cells[o.cell]) == unknown })
}

// fits reports whether the current record meets the condition of step s, for a run that has the
// given cells.
func (e *evaluator) fits(s *patternStep, cells [][]byte) (bool, error) {
	f := &e.conditions[s.condition]
	if f.scope == nil && f.turn == e.turn {
		return f.fits, nil
	}
	if f.lacks(cells) {
		return false, nil
	}
	v, err := e.eval(f, cells, s.Variable)
	if err == nil && v.Kind() != row.IsBool {
		err = fmt.Errorf("the condition is of type %s, want bool", v.Kind())
	}
	if err != nil {
		return false, columnerror.Wrap(f.name, err)
	}
	f.fits, f.turn = v.Bool(), e.turn
	return f.fits, nil
}

// appendResult appends the row of select.
func (e *evaluator) appendResult(dst []byte, cells [][]byte) (_ []byte, err error) {
	defer step.Recover(&err)
	e.columns = e.columns[:0]
	for i := range e.fields {
		var v row.Value
		if f := &e.fields[i]; !f.lacks(cells) {
			if v, err = e.eval(f, cells, ""); err != nil {
				return nil, columnerror.Wrap(f.name, err)
			}
		}
		e.columns = append(e.columns, v)
	}
	return e.ctx.Output.Append(dst, e.columns)
}
