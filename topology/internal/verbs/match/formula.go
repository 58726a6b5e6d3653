package match

import (
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// A condition such as price > last(up.price) reads several records, but an expression runs on one
// row. This file therefore replaces each part that reads records by a generated name, an operand,
// and compiles the rest for a row with those columns. A partial match stores the values of the
// operands, in cells.

// maxOperands limits the names and calls in one formula that read records.
const maxOperands = 1000

// formula is a condition or a field of select. It runs on a row that has a column for each operand.
type formula struct {
	name    string
	program *expression.Program
	// scope compiles and runs program on the row of the operands, which shape describes. scope is
	// nil for a condition that reads only the current record, and runs on that record.
	scope    *expression.Scope
	shape    format.Shape
	operands []operand
}

// operand is a reference as one formula uses it.
type operand struct {
	*reference
	// current is true if the value is that of the record under test, which needs no cell.
	current bool
}

// formulaCompiler compiles formulas, and adds what they read to a plan.
type formulaCompiler struct {
	*verb.Compiler
	plan *plan
	// values has the references that the option match.values names.
	values map[string]*reference
}

// newFormulaCompiler compiles match.values, each of which names one call, such as last(failed.ip).
func newFormulaCompiler(compiler *verb.Compiler, p *plan, values verb.Arg) *formulaCompiler {
	c, named := &formulaCompiler{Compiler: compiler, plan: p}, map[string]*reference{}
	for _, a := range values.Items {
		switch calls := expression.FindCalls(a.Text, isReference); {
		case expression.Attribute(a.Name):
			c.Errorf(a, "every record has %s, expected another name", a.Name)
		case len(calls) != 1 || a.Text[calls[0].Start:calls[0].End] != strings.TrimSpace(a.Text):
			c.Errorf(a, "expected one call, such as last(failed.ip) or sum(amount)")
		default:
			named[a.Name] = c.call(a, calls[0])
		}
	}
	c.values = named
	return c
}

// part is a piece of a formula that reads records. It is either a call, such as sum(amount), or a
// name, such as failed.ip. CallSite.Name is the function of a call, and empty otherwise.
type part struct {
	expression.CallSite
	// bare is true for a plain field such as amount, which has no variable before it and is not a
	// name from match.values.
	bare bool
}

// parts returns the calls of a text and the names outside of them, in order.
func (c *formulaCompiler) parts(text string) (parts []part) {
	calls := expression.FindCalls(text, isReference)
	for _, call := range calls {
		parts = append(parts, part{CallSite: call})
	}
	for _, site := range expression.FindNames(text) {
		for len(calls) > 0 && calls[0].End <= site.Start {
			calls = calls[1:]
		}
		// A name inside a call is compiled with that call.
		if len(calls) > 0 && calls[0].Start < site.Start {
			continue
		}
		// The part includes the members after the name, as in failed.ip, if the name is a variable,
		// a column that is known to hold an object, or an attribute that every record has, such as
		// key. For any other field, the part is only the name, and the formula reads the members
		// itself. A formula that tests the field for null before it reads a member then does not
		// fail on a null.
		end, qualified := site.Start+len(site.Name), c.variableOf(site) != ""
		if _, known := c.In.Objects[site.Name]; qualified || known || expression.Attribute(site.Name) {
			end = site.PathEnd
		}
		parts = append(parts, part{
			expression.CallSite{Start: site.Start, End: end}, !qualified && c.values[site.Name] == nil,
		})
	}
	slices.SortFunc(parts, func(a, b part) int { return a.Start - b.Start })
	return parts
}

// compile compiles the condition of a variable, or a field of select if variable is empty. It
// returns nil after an error.
func (c *formulaCompiler) compile(a verb.Arg, variable string) *formula {
	f, parts := &formula{name: a.Name, shape: format.Shape{Format: format.Row}}, c.parts(a.Text)
	names, isSQL := expression.SQLNames(a.Text)
	for _, name := range names {
		if r := c.values[name]; r != nil {
			f.add(name, c.operand(r, variable))
		}
	}
	// A condition with only plain fields, such as amount > 5, runs directly on the current record.
	if variable != "" && f.operands == nil && !slices.ContainsFunc(parts, func(p part) bool { return !p.bare }) {
		f.program, _ = c.Expression(a).(*expression.Program)
		if f.program == nil {
			return nil
		}
		return f
	}
	text, ok := c.rewrite(f, a, parts, variable)
	if !ok {
		return nil
	}
	var err error
	f.scope = expression.NewScope(f.shape)
	f.program, err = f.scope.CompileRewritten(text, a.Text)
	switch {
	// Names inside sql("...") are not rewritten. This case catches one that match.values does not
	// define, and an attribute of the record, which the row of the operands does not have.
	case isSQL &&
		(len(names) > len(f.operands) || err == nil && slices.ContainsFunc(f.program.Names(), expression.Attribute)):
		c.Errorf(a, `here sql("...") reads only the names in values; add one such as price: last(price)`)
	case err != nil:
		c.Errorf(a, "%v", err)
	default:
		return f
	}
	return nil
}

var notInNames = regexp.MustCompile(`[^\pL\d_]+`)

// rewrite gives f an operand for each part, and returns the text with their names. A name resembles
// its part, because a record error may show it. rewrite reports false after an error.
func (c *formulaCompiler) rewrite(f *formula, a verb.Arg, parts []part, variable string) (string, bool) {
	if len(parts) > maxOperands {
		c.Errorf(a, "has %d names and calls, expected at most %d; compute some in a map", len(parts), maxOperands)
		return "", false
	}
	var text strings.Builder
	from, names := 0, map[string]string{}
	for _, p := range parts {
		written := a.Text[p.Start:p.End]
		if names[written] == "" {
			r := c.resolve(a, p)
			if r == nil {
				return "", false
			}
			name := notInNames.ReplaceAllString(written, "_")
			// The generated name must not collide with an attribute of the record, with another
			// operand, or with other text of the formula.
			for expression.Attribute(name) || f.shape.Fields.Index(name) >= 0 ||
				name != written && strings.Contains(a.Text, name) {
				name += "_"
			}
			names[written] = name
			f.add(name, c.operand(r, variable))
		}
		text.WriteString(a.Text[from:p.Start] + names[written] + " ")
		from = p.End
	}
	return text.String() + a.Text[from:], true
}

// resolve returns the reference for a call or for a name in match.values. Any other name is a field
// of the last record, so failed.ip means last(failed.ip). The result is nil after an error.
func (c *formulaCompiler) resolve(a verb.Arg, p part) *reference {
	if p.Name != "" {
		return c.call(a, p.CallSite)
	}
	if r, named := c.values[a.Text[p.Start:p.End]]; named {
		return r
	}
	return c.position(a.Slice(p.Start, p.End), accumulate.Last, 0)
}

// operand returns r as an operand of the condition of variable, or of a field of select if variable
// is empty. It gives r a cell, with one exception: in the condition of up, last(up.price) and
// last(price) are the price of the record under test, so nothing needs to be stored.
func (c *formulaCompiler) operand(r *reference, variable string) operand {
	if variable != "" && r.covers(variable) && r.Positional && r.column.Function == accumulate.Last && r.Offset == 0 {
		return operand{reference: r, current: true}
	}
	if r.cell < 0 {
		r.cell, c.plan.cells = len(c.plan.cells), append(c.plan.cells, r)
	}
	r.Tested = r.Tested || variable != ""
	return operand{reference: r}
}

func (f *formula) add(name string, o operand) {
	f.operands = append(f.operands, o)
	f.shape.Fields.Columns = append(f.shape.Fields.Columns, row.Column{Name: name, Type: o.column.Type()})
	f.shape.Types.Value = scalar.With(f.shape.Types.Value, o.column.StaticType(), name)
}

// origin describes how a field of select is computed from the input, so that the field can be
// compared before and after an edit. Checkpoints store the text in Origin.Means, so its wording
// must never change.
func (c *formulaCompiler) origin(f *formula) *verb.Origin {
	origin := &verb.Origin{Type: f.program.StaticType(), Means: "match " + strings.TrimSpace(f.program.Source())}
	origin.Recipe = &recipe.Recipe{Formula: f.program, Operands: map[string]*recipe.Recipe{}}
	for i, o := range f.operands {
		origin.Recipe.Operands[f.shape.Fields.Columns[i].Name] = recipe.Call("match "+o.describe("_"), o.column.Argument)

		means := ""
		if argument := o.column.Argument; argument != nil {
			origin.From, means = append(origin.From, argument), strings.TrimSpace(c.Meaning(argument))
		}
		origin.Means += "; " + o.describe(means)
	}
	return origin
}
