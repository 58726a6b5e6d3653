package accumulate

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// Results are the fields of an aggregate's rows. A field is one call, such as sum(amount), or a formula
// over calls, such as sum(amount) / count().
//
// A field that is one call has a Column of its own name. A call in a formula shares the first such
// Column that computes the same. Without one, it gets a Column that is named after the call.
type Results []result

type result struct {
	name string
	// calls are the aggregates of the field, and columns has the index of the Column of each.
	calls   Columns
	columns []int
	// formula is nil for a field that is one call.
	formula *formula
}

// Compile compiles a mapping from names to aggregates. It omits the entries that have an error.
// leading are the columns that precede the fields in each row, such as the bounds of a window.
// Formulas may read them.
func Compile(c *verb.Compiler, aggregates verb.Arg, leading ...verb.Column) (Columns, Results) {
	var results Results
	for _, arg := range aggregates.Items {
		if r, ok := compileResult(c, arg, leading); ok {
			results = append(results, r)
		}
	}
	columns := results.accumulators()
	results.link(columns)
	return columns, results
}

// isAggregate reports whether a call is that of an aggregate. Some names are also ordinary
// functions: max(a) is an aggregate, but max(a, b) is not.
func isAggregate(site expression.CallSite) bool {
	f, known := Parse(site.Name)
	return known && (site.Commas == 0 || !f.takesLists())
}

// compileResult compiles one field, and reports false after an error. A text that is exactly one
// call becomes a Column. A text without a call is also passed to compileColumn, which reports the
// error. Any other text is a formula.
func compileResult(c *verb.Compiler, arg verb.Arg, leading []verb.Column) (result, bool) {
	r, sites := result{name: arg.Name}, expression.FindCalls(arg.Text, isAggregate)
	if len(sites) == 0 || arg.Text[sites[0].Start:sites[0].End] == strings.TrimSpace(arg.Text) {
		column, ok := compileColumn(c, arg)
		r.calls = Columns{column}
		return r, ok
	}
	if len(sites) > expression.MaxAggregateCalls {
		c.Errorf(arg, "has %d calls of aggregate functions, expected at most %d; divide it into several fields",
			len(sites), expression.MaxAggregateCalls)
		return r, false
	}
	var calls []expression.AggregateCall
	for _, site := range sites {
		column, ok := compileColumn(c, arg.Slice(site.Start, site.End))
		if !ok {
			return r, false
		}
		call := expression.AggregateCall{CallSite: site, Type: column.Type(), Static: column.StaticType()}
		if column.Argument != nil {
			call.Reads = column.Argument.Names()
		}
		column.Name = callName(column.Field())
		r.calls, calls = append(r.calls, column), append(calls, call)
	}
	var err error
	if r.formula, err = newFormula(arg.Text, calls, leading); err != nil {
		c.Errorf(arg, "%v", err)
	}
	return r, err == nil
}

// maxCallName limits the characters that the name of an accumulator takes from its call, because
// that name may become part of the name of a state table.
const maxCallName = 100

// callName returns the name of the accumulator for a call that occurs only in formulas. It is the
// text of the call, or for a long call its start and a checksum. Checkpoints store it.
func callName(f Field) string {
	name := strings.Join(strings.Fields(f.String()), " ")
	if len(name) <= maxCallName {
		return name
	}
	return fmt.Sprintf("%.*s...%08x", maxCallName, name, crc32.ChecksumIEEE([]byte(name)))
}

// sameCall reports whether two columns accumulate the same values in the same way.
func (c Column) sameCall(d Column) bool {
	if c.Function != d.Function || c.Parameter != d.Parameter || c.Exact != d.Exact ||
		(c.Argument == nil) != (d.Argument == nil) {
		return false
	}
	return c.Argument == nil ||
		c.Argument.Type() == d.Argument.Type() && c.Argument.Scalar().Canonical() == d.Argument.Scalar().Canonical()
}

// accumulators returns the columns in the order of the fields. The calls of a formula are sorted,
// so that rearranging the formula does not change the layout of the stored state. A call that
// another column computes gets no column of its own. A name that is taken gets apostrophes until it
// is unique.
func (rs Results) accumulators() (columns Columns) {
	var plain Columns
	taken := map[string]bool{}
	for _, r := range rs {
		taken[r.name] = true
		if r.formula == nil {
			plain = append(plain, r.calls[0])
		}
	}
	byName := func(a, b Column) int { return strings.Compare(a.Name, b.Name) }
	for _, r := range rs {
		if r.formula == nil {
			columns = append(columns, r.calls[0])
			continue
		}
		for _, call := range slices.SortedStableFunc(slices.Values(r.calls), byName) {
			if slices.ContainsFunc(plain, call.sameCall) || slices.ContainsFunc(columns, call.sameCall) {
				continue
			}
			for taken[call.Name] {
				call.Name += "'"
			}
			taken[call.Name], columns = true, append(columns, call)
		}
	}
	return columns
}

// link finds the column of each call, and sets Column.UsedBy.
func (rs Results) link(columns Columns) {
	for i := range rs {
		r := &rs[i]
		if r.formula == nil {
			r.columns = []int{slices.Index(columns.names(), r.name)}
			continue
		}
		for _, call := range r.calls {
			at := slices.IndexFunc(columns, call.sameCall)
			if !slices.Contains(r.columns, at) {
				columns[at].UsedBy = strings.TrimPrefix(columns[at].UsedBy+", "+r.name, ", ")
			}
			r.columns = append(r.columns, at)
		}
	}
}

func (cs Columns) names() (names []string) {
	for _, c := range cs {
		names = append(names, c.Name)
	}
	return names
}

// HasFormulas reports whether a field is a formula. A formula is evaluated after the record was
// added to the accumulators, so a record for which it fails has already changed the state.
func (rs Results) HasFormulas() bool {
	return slices.ContainsFunc(rs, func(r result) bool { return r.formula != nil })
}

// Formulas lists the fields that are formulas, as the pipeline file has them.
func (rs Results) Formulas() (list []string) {
	for _, r := range rs {
		if r.formula != nil {
			list = append(list, r.name+": "+r.formula.program.Source())
		}
	}
	return list
}

// Functions yields the function of each call, with the name of its field.
func (rs Results) Functions(yield func(field string, f Function) bool) {
	for _, r := range rs {
		for _, c := range r.calls {
			if !yield(r.name, c.Function) {
				return
			}
		}
	}
}

// Output returns the columns of the rows. The Origin of each tells what it is computed from, so
// that an edit can be checked for a change of meaning.
func (rs Results) Output(c *verb.Compiler) (output []verb.Column) {
	for _, r := range rs {
		origin := &verb.Origin{Type: r.calls[0].StaticType()}
		var meanings []string
		for _, column := range r.calls {
			argument := ""
			if column.Argument != nil {
				origin.From, argument = append(origin.From, column.Argument), c.Meaning(column.Argument)
			}
			meanings = append(meanings, call(column.Function.String(), argument, column.Parameter))
		}
		t := r.calls[0].Type()
		origin.Means = meanings[0]
		if r.formula != nil {
			t, origin.Type, origin.Means = r.formula.program.Type(), r.formula.program.StaticType(), r.formula.with(meanings)
		}
		output = append(output, verb.Column{Name: r.name, Type: t, Origin: origin})
	}
	return output
}

// NotInKeys returns the arguments whose values never become part of a state key, for
// verb.Compiled.NotInKeys. It leaves out the arguments of the distinct and the sorting functions.
func (rs Results) NotInKeys() (list []verb.Expression) {
	for _, r := range rs {
		for _, c := range r.calls {
			if c.Argument != nil && !c.Function.Distinct() && !c.Function.Sorts() {
				list = append(list, c.Argument)
			}
		}
	}
	return list
}

// nestedCall returns an aggregate inside the argument of another, or "". The caller reports that as
// an error. Some aggregates share their names with functions of lists, so sum(sum(prices)) is not
// nested if prices may be a list. An argument that compiles as an ordinary expression has no
// aggregate. Otherwise an inner call is an aggregate if no function of lists has its name, if it has
// no argument, or if its argument cannot be a list. Only a value of type row.Any can be a list.
func nestedCall(c *verb.Compiler, argument string) string {
	sites, scope := expression.FindCalls(argument, isAggregate), expression.NewScope(c.In)
	if len(sites) == 0 {
		return ""
	}
	if _, err := scope.Scalar(argument); err == nil {
		return ""
	}
	for _, site := range sites {
		text, inner := argument[site.Start:site.End], site.Arguments(argument)
		if f, _ := Parse(site.Name); !f.takesLists() || countsAll(inner) {
			return text
		}
		if of, err := scope.Scalar(inner); err == nil && of.Type != row.Any {
			return text
		}
	}
	return ""
}

// countsAll reports whether argument is that of count() or count(*).
func countsAll(argument string) bool {
	argument = strings.TrimSpace(argument)
	return argument == "" || argument == "*"
}
