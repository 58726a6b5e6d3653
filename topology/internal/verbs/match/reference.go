package match

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/verb"
)

// Conditions and results read the records that a pattern's variables have matched, as in
// last(failed.ip) or sum(amount). Each such call is a reference. This file compiles them, and equal
// ones only once.

// reference is a value that is computed from the records of a variable.
type reference struct {
	Cell
	column accumulate.Column
	// index is the reference's place in plan.references. cell is its place in plan.cells, or -1 if
	// no partial match needs to store its value.
	index, cell int
}

// covers reports whether r reads the records that the given variable matches. A reference without a
// variable, such as sum(amount), reads all records of the match.
func (r *reference) covers(variable string) bool { return r.Variable == "" || r.Variable == variable }

// skipsNulls maps first_value and last_value to the aggregates first and last, which skip nulls. In
// this verb, the names first and last select a record by its position instead.
var skipsNulls = map[string]string{"first_value": "first", "last_value": "last"}

// isReference reports whether a call reads the matched records. count, sum, min and max are also
// ordinary functions: max(a) is a reference, but max(a, b) is not.
func isReference(site expression.CallSite) bool {
	_, known := accumulate.Parse(site.Name)
	overloaded := slices.Contains([]string{"count", "sum", "min", "max"}, site.Name)
	return known && (site.Commas == 0 || !overloaded) || skipsNulls[site.Name] != ""
}

// call compiles a call for which isReference is true. It returns nil after an error.
func (c *formulaCompiler) call(a verb.Arg, site expression.CallSite) *reference {
	inner := a.Slice(site.Open+1, site.End-1)
	switch name := strings.TrimSpace(inner.Text); {
	case site.Name == "count_distinct":
		c.Errorf(a, "match has no count_distinct; use len(collect_distinct(...)) or approx_distinct")
		return nil
	case accumulate.Field{Function: site.Name}.Distinct():
		c.Errorf(a, "match has no %s; compute it from uniq(collect(...))", site.Name)
		return nil
	// count(failed) counts the records of a variable, and has no argument to evaluate.
	case site.Name == "count" && slices.Contains(c.plan.variables, name):
		return c.intern(Cell{Variable: name}, accumulate.Column{Function: accumulate.Count})
	case site.Name == "first", site.Name == "last":
		return c.positionCall(inner, site)
	}
	// Any other call is compiled as an ordinary aggregate, so sum(up.price) as sum(price). Spaces
	// replace the removed text, so that the positions in error messages stay right.
	inner, variable := c.unqualify(inner)
	call, head := a.Slice(site.Start, site.End), a.Text[site.Start:site.Open+1]
	if name := skipsNulls[site.Name]; name != "" {
		head = name + strings.Repeat(" ", len(head)-len(name)-1) + "("
	}
	call.Text = head + inner.Text + ")"
	columns, _ := accumulate.Compile(c.Compiler, verb.Arg{Items: []verb.Arg{call}})
	if len(columns) == 0 {
		return nil
	}
	return c.intern(Cell{Variable: variable}, columns[0])
}

// positionCall compiles the arguments of first or last.
func (c *formulaCompiler) positionCall(inner verb.Arg, site expression.CallSite) *reference {
	offset := 0
	if site.Commas > 0 {
		comma := strings.LastIndexByte(inner.Text, ',')
		n, err := strconv.Atoi(strings.TrimSpace(inner.Text[comma+1:]))
		if err != nil || n < 0 || n > rowpattern.MaxOffset {
			c.Errorf(inner, "expected an offset from 0 to %d, as in %s(price, 1)", rowpattern.MaxOffset, site.Name)
			return nil
		}
		inner, offset = inner.Slice(0, comma), n
	}
	f, _ := accumulate.Parse(site.Name)
	return c.position(inner, f, offset)
}

// position compiles a reference that evaluates the argument a on one matched record. from is the
// function first or last, and offset is the distance of the record from that end.
func (c *formulaCompiler) position(a verb.Arg, from accumulate.Function, offset int) *reference {
	a, variable := c.unqualify(a)
	a = a.Slice(len(a.Text)-len(strings.TrimLeftFunc(a.Text, unicode.IsSpace)), len(a.Text))
	argument, _ := c.Expression(a).(*expression.Program)
	if argument == nil {
		return nil
	}
	cell := Cell{Variable: variable, Positional: true, Offset: offset}
	return c.intern(cell, accumulate.Column{Function: from, Argument: argument})
}

// variableOf returns the variable in a name such as failed.ip, or "".
func (c *formulaCompiler) variableOf(site expression.NameSite) string {
	if site.Member > 0 && slices.Contains(c.plan.variables, site.Name) {
		return site.Name
	}
	return ""
}

// unqualify turns an argument such as up.price * up.units into one that runs on a single record. It
// returns the argument with spaces in place of each "up.", and the variable up. The variable is
// empty if the names have none.
func (c *formulaCompiler) unqualify(a verb.Arg) (_ verb.Arg, variable string) {
	text := []byte(a.Text)
	for i, site := range expression.FindNames(a.Text) {
		if i > 0 && c.variableOf(site) != variable {
			c.Errorf(a, "the names in %q must all have the same variable, or none, because they read one record", a.Text)
		}
		variable = c.variableOf(site)
		if variable != "" {
			copy(text[site.Start:], strings.Repeat(" ", site.Member-site.Start))
		} else if c.values[site.Name] != nil {
			c.Errorf(a, "%s is one of values, and cannot be an argument; for the field, write value.%[1]s", site.Name)
		}
	}
	a.Text = string(text)
	return a, variable
}

// intern returns the one reference that computes column for the records that cell selects.
func (c *formulaCompiler) intern(cell Cell, column accumulate.Column) *reference {
	cell.Field = column.Field()
	cell.Argument = strings.TrimSpace(cell.Argument)
	cell.Name = cell.describe(cell.Argument)
	column.Name = cell.Name
	for _, r := range c.plan.references {
		if r.Name == cell.Name && r.Exact == cell.Exact {
			return r
		}
	}
	r := &reference{Cell: cell, column: column, index: len(c.plan.references), cell: -1}
	c.plan.references = append(c.plan.references, r)
	return r
}
