package over

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file compiles one field of over, such as price - lag(price). It splits the text into
// operands: the calls, and the names that read the current record. The text around them becomes a
// formula over those operands.

// compiler adds fields to a plan.
type compiler struct {
	*verb.Compiler
	*plan
}

// field is a column of the rows: one operand, or a formula over several.
type field struct {
	name     string
	operands []operand
	// formula runs in scope, on a row of the operands with the given schema. It may be nil.
	formula *expression.Program
	scope   *expression.Scope
	schema  row.Schema
}

// operand is a part of a field's text that is computed on its own.
type operand struct {
	expression.AggregateCall
	// index refers to plan.calls if isCall is true, and otherwise to plan.reads.
	index  int
	isCall bool
	// from has the expressions that the operand evaluates. means describes it in terms of the
	// sources' fields. Both go into the verb.Origin of the column, by which edits are compared.
	from  []verb.Expression
	means string
}

// read is an expression without calls, in the field called name.
type read struct {
	name    string
	program *expression.Program
}

// program compiles the expression in arg. It returns nil after an error.
func (c compiler) program(arg verb.Arg) *expression.Program {
	p, _ := c.Expression(arg).(*expression.Program)
	return p
}

// field compiles an entry of select. It reports false after an error.
func (c compiler) field(arg verb.Arg) (verb.Column, bool) {
	f := field{name: arg.Name, operands: c.operands(arg)}
	if f.operands == nil {
		return verb.Column{}, false
	}
	first := f.operands[0]
	column := verb.Column{Name: arg.Name, Type: first.Type, Origin: &verb.Origin{Type: first.Static, Means: first.means}}
	// The field needs a formula if there is any text around its first operand.
	if strings.TrimSpace(arg.Text[:first.Start]+arg.Text[first.End:]) != "" {
		means, err := f.compileFormula(arg.Text)
		if err != nil {
			c.Errorf(arg, "%v", err)
			return column, false
		}
		column.Type, column.Origin = f.formula.Type(), &verb.Origin{Type: f.formula.StaticType(), Means: means}
	}
	for _, o := range f.operands {
		column.Origin.From = append(column.Origin.From, o.from...)
	}
	c.fields = append(c.fields, f)
	return column, true
}

// operands returns the calls of a field and the names around them, in the order of the text. A field
// without calls is one operand. The result is nil after an error.
func (c compiler) operands(arg verb.Arg) (list []operand) {
	for _, site := range expression.FindCalls(arg.Text, isCall) {
		o, ok := c.callOperand(arg, site)
		if !ok {
			return nil
		}
		list = append(list, o)
	}
	// reads has the start and the end of each read. Names inside a call belong to that call.
	reads := [][2]int{{0, len(arg.Text)}}
	if list != nil {
		reads = slices.DeleteFunc(expression.FindReads(arg.Text), func(at [2]int) bool {
			return slices.ContainsFunc(list, func(o operand) bool { return o.Start <= at[0] && at[0] < o.End })
		})
	} else if unquotedRange.MatchString(arg.Text) {
		c.Errorf(arg, `the duration of a range needs quotes, as in .range("1h")`)
		return nil
	}
	if n := len(list) + len(reads); n > expression.MaxAggregateCalls {
		c.Errorf(arg, "has %d calls and names, expected at most %d; divide it into several fields",
			n, expression.MaxAggregateCalls)
		return nil
	}
	for _, at := range reads {
		p := c.program(arg.Slice(at[0], at[1]))
		if p == nil {
			return nil
		}
		o := operand{index: len(c.reads), from: []verb.Expression{p}, means: c.Meaning(p)}
		o.Start, o.End, o.Type, o.Static = at[0], at[1], p.Type(), p.StaticType()
		list, c.plan.reads = append(list, o), append(c.reads, read{arg.Name, p})
	}
	slices.SortFunc(list, func(a, b operand) int { return a.Start - b.Start })
	return list
}

// unquotedRange matches a common mistake, which expr would report as a malformed number.
var unquotedRange = regexp.MustCompile(`^[^"']*\)\.range\(\d+[a-z]`)

// callOperand compiles a call together with the frame that follows it, such as .range("1h"). Equal
// calls share one element of plan.calls, and thus their state. ok is false after an error.
func (c compiler) callOperand(arg verb.Arg, site expression.CallSite) (o operand, ok bool) {
	compiled, ok := c.call(arg, site)
	if !ok {
		return o, false
	}
	site.End += c.frame(&compiled.Call, arg.Slice(site.End, len(arg.Text)))
	o.CallSite, o.isCall, o.Type, o.Static = site, true, compiled.column.Type(), compiled.column.StaticType()
	// lag and lead have the type of their argument.
	if value := compiled.column.Argument; compiled.Offset > 0 {
		o.Type, o.Static = value.Type(), value.StaticType()
	}
	o.means = compiled.spelled(func(p *expression.Program) string {
		o.from, o.Reads = append(o.from, p), append(o.Reads, p.Names()...)
		return c.Meaning(p)
	})
	o.index = slices.IndexFunc(c.calls, compiled.same)
	if o.index >= 0 {
		return o, true
	}
	if len(c.calls) == maxCalls {
		c.Errorf(arg, "the operator has more than %d different calls; divide it into two", maxCalls)
		return o, false
	}
	o.index, c.plan.calls = len(c.calls), append(c.calls, compiled)
	return o, true
}

// compileFormula compiles the text around the operands. means is the text of the field with each
// operand replaced by its description, operand.means.
func (f *field) compileFormula(text string) (means string, err error) {
	var sites []expression.AggregateCall
	source, from := "", 0
	for i, o := range f.operands {
		site := o.AggregateCall
		source, means = source+text[from:o.Start], means+text[from:o.Start]+o.means
		site.Start, from = len(source), o.End
		// CompileOverAggregates overwrites the operand in place with a name such as _12. A shorter
		// operand is therefore padded with spaces to the length of that name.
		source += fmt.Sprintf("%-*s", 1+len(strconv.Itoa(i)), text[o.Start:o.End])
		site.End = len(source)
		sites = append(sites, site)
	}
	f.schema = expression.AggregateRow(sites, nil)
	f.scope = expression.NewAggregateScope(f.schema)
	f.formula, err = f.scope.CompileOverAggregates(source+text[from:], sites)
	return strings.TrimSpace(means + text[from:]), err
}
