package accumulate

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file compiles one call of an aggregate function from a pipeline file to a Column, and
// describes it as a Field for stored state. results.go compiles the formulas over such calls, such
// as sum(amount) / count().

// Column is one compiled aggregate.
type Column struct {
	Name     string
	Function Function
	// Argument is nil for count().
	Argument *expression.Program
	// Parameter is the number after the argument of percentile and collect, and otherwise empty.
	Parameter string
	// Exact is Field.Exact.
	Exact bool
	// UsedBy has the names of the operator's output fields whose formulas use this result,
	// separated by commas.
	UsedBy string
}

// Columns are the aggregates of one operator.
type Columns []Column

// Field describes a Column in stored state.
type Field struct {
	Name     string `json:"name"`
	Function string `json:"function"`
	// Argument is the expression, "" for count(), and Type is its type.
	Argument  string `json:"argument,omitempty"`
	Type      string `json:"type,omitempty"`
	Parameter string `json:"parameter,omitempty"`
	// Exact is true for a percentile_cont that never rounds, and for a list whose call gives no number
	// of values. The Parameter of such a list is defaultCollected, and has no effect. So a call has one
	// text whether it is exact or not, and the steps downstream keep their state if that changes.
	Exact bool `json:"exact,omitempty"`
	// UsedBy has the names of the operator's output fields whose formulas use this result,
	// separated by commas.
	UsedBy string `json:"used_by,omitempty"`
	// Successor is set on a stored field if an edit has changed both its name and its argument. It
	// names the new field that takes over its accumulator. The comparison of two plans sets it, and
	// no checkpoint has it.
	Successor string `json:"successor,omitempty"`
}

// String returns the field as in a pipeline file.
func (f Field) String() string { return call(f.Function, f.Argument, f.Parameter) }

func call(function, argument, parameter string) string {
	if parameter != "" {
		argument += ", " + parameter
	}
	return function + "(" + argument + ")"
}

// Fields describes Columns in stored state.
type Fields []Field

// Form returns a text that is equal for fields whose accumulators can be merged. It leaves out the
// arguments, which may change while the state continues. Checkpoints store its digest.
func (fs Fields) Form() (form string) {
	for _, f := range fs {
		// Nothing shows that a list was cut, so it must not be merged into a whole one.
		if function, _ := Parse(f.Function); f.Exact && function.Collects() {
			f.Parameter = ""
		}
		form += fmt.Sprintf("%q=%s(%s,%s);", f.Name, f.Function, f.Type, f.Parameter)
	}
	return form
}

// Changes describes the first difference from stored fields. It returns "" if there is none.
func (fs Fields) Changes(stored Fields) string {
	for _, is := range fs {
		i := slices.IndexFunc(stored, func(f Field) bool { return f.Name == is.Name })
		switch {
		case i < 0:
			return fmt.Sprintf("the field %s is new", is.Name)
		case stored[i].String() != is.String():
			return fmt.Sprintf("the field %s was %s and is now %s", is.Name, stored[i], is)
		case stored[i].Type != is.Type:
			return fmt.Sprintf("the argument of the field %s was of type %s and is now of type %s",
				is.Name, stored[i].Type, is.Type)
		}
	}
	for _, was := range stored {
		if fs.Index(was.Name) < 0 {
			return fmt.Sprintf("the field %s was removed", was.Name)
		}
	}
	if !slices.EqualFunc(fs, stored, func(a, b Field) bool { return a.Name == b.Name }) {
		return "the order of the fields has changed"
	}
	return ""
}

// Field describes the column.
func (c Column) Field() Field {
	f := Field{Name: c.Name, Function: c.Function.String(), Parameter: c.Parameter, Exact: c.Exact, UsedBy: c.UsedBy}
	if c.Argument != nil {
		f.Argument, f.Type = c.Argument.Source(), c.Argument.Type().String()
	}
	return f
}

// Type returns the type of the column's result.
func (c Column) Type() row.Type {
	if c.Argument == nil {
		return row.Int
	}
	return c.Function.Result(c.Argument.Type())
}

// StaticType returns the static type of the column's result.
func (c Column) StaticType() *scalar.Type {
	switch f, of := c.Function, c.Argument.StaticType(); {
	case f == Min, f == Max, f == First, f == Last:
		return of
	case f == Collect, f == CollectOnce:
		return &scalar.Type{Kind: schema.List, Element: scalar.Stored(of, row.Any)}
	case f.Sorts():
		return &scalar.Type{Kind: schema.List, Element: scalar.OfStorage(row.Any)}
	case f == Sum && c.Type() == row.Decimal:
		return scalar.Sum(of)
	case f == Avg && c.Type() == row.Decimal:
		return scalar.Mean(of)
	}
	return scalar.OfStorage(c.Type())
}

// Fields describes the columns.
func (cs Columns) Fields() (fields Fields) {
	for _, c := range cs {
		fields = append(fields, c.Field())
	}
	return fields
}

// Describe lists the aggregates as the pipeline file has them.
func Describe(aggregates verb.Arg) string {
	var fields []string
	for _, field := range aggregates.Items {
		fields = append(fields, strings.TrimPrefix(field.Name+": "+implied.Described(field.Text), ": "))
	}
	return strings.Join(fields, ", ")
}

// compileColumn compiles NAME(EXPRESSION). It reports false after an error.
func compileColumn(c *verb.Compiler, arg verb.Arg) (Column, bool) {
	text := strings.TrimRightFunc(arg.Text, unicode.IsSpace) // a block scalar ends with a newline
	open := strings.Index(text, "(")
	if open < 0 || !strings.HasSuffix(text, ")") {
		c.Errorf(arg, "%q is not an aggregate, expected a function of an expression such as sum(amount)", arg.Text)
		return Column{}, false
	}
	name := strings.TrimSpace(text[:open])
	f, known := Parse(name)
	if !known {
		c.Errorf(arg, "%q is not an aggregate function%s (expected %s)",
			name, nearest.Hint(name, Names()), strings.Join(Names(), ", "))
		return Column{}, false
	}
	column, argument := Column{Name: arg.Name, Function: f}, arg.Slice(open+1, len(text)-1)
	if f.Ranks() || f.Collects() {
		end, parameter, err := cutParameter(f, argument.Text)
		if err != nil {
			c.Errorf(arg, "%v", err)
			return Column{}, false
		}
		column.Exact = f == PercentileCont || f.Collects() && end == len(argument.Text)
		column.Parameter, argument = parameter, argument.Slice(0, end)
	}
	if f == ApproxPercentileCont {
		column.Function = PercentileCont
	}
	if countsAll(argument.Text) {
		if f != Count {
			c.Errorf(arg, "%s has no argument, expected %s(EXPRESSION)", f, f)
		}
		return column, f == Count
	}
	if inner := nestedCall(c, argument.Text); inner != "" {
		c.Errorf(arg, "%s is inside %s, and aggregates cannot be nested; compute it in an operator before this one", inner, f)
		return Column{}, false
	}
	column.Argument, _ = c.Expression(argument).(*expression.Program) // nil after an error
	return column, column.Argument != nil && checkArgument(c, arg, f, column.Argument)
}

// cutParameter returns where the expression ends in text, and the number after it in canonical
// form. The last comma separates the two, unless a closing bracket or a quote follows it. That
// comma is then inside the expression, as in f(a, b), and the number is missing.
func cutParameter(f Function, text string) (end int, parameter string, err error) {
	end = strings.LastIndexByte(text, ',')
	if end >= 0 && !strings.ContainsAny(text[end:], ")]}\"'`") {
		parameter = strings.TrimSpace(text[end+1:])
	} else {
		end = len(text)
		if f.Collects() {
			parameter = strconv.Itoa(defaultCollected)
		}
	}
	n, err := parseParameter(f, parameter)
	return end, strconv.FormatFloat(n, 'f', -1, 64), err
}

// parseParameter reads and checks the number after the argument of f. For a list, it is the most
// values to keep. For percentile it is a percentage, and for percentile_cont a fraction.
func parseParameter(f Function, text string) (float64, error) {
	if f.Collects() {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > maxCollected {
			return 0, fmt.Errorf("%s expects a number of values from 1 to %d after the expression, "+
				"such as %[1]s(item, 10)", f, maxCollected)
		}
		return float64(n), nil
	}

	most, example := 100.0, "95"
	if f != Percentile {
		most, example = 1, "0.95"
	}
	if p, err := strconv.ParseFloat(text, 64); err == nil && p >= 0 && p <= most {
		return p, nil
	}
	return 0, fmt.Errorf("%s expects a number from 0 to %v after the expression, such as %s(latency, %s)",
		f, most, f, example)
}

// checkArgument reports whether f can take the argument, and adds a validation error if not. A sum
// or an avg chooses its accumulator by the argument's type, so it refuses an argument that is a
// decimal only for some records.
func checkArgument(c *verb.Compiler, arg verb.Arg, f Function, argument *expression.Program) bool {
	if ok, want := f.Accepts(argument.Type()); !ok {
		c.Errorf(arg, "%s of an expression of type %s, expected %s", f, argument.Type(), want)
		return false
	}
	if adds := f.plain() == Sum || f == Avg; adds && argument.Type() == row.Any && argument.UsesDecimals() {
		c.Errorf(arg, "the expression may or may not yield a decimal, expected %s(decimal(...)) for an exact result "+
			"or %s(float(...))", f, f)
		return false
	}
	// These functions compare times by their texts, which is right only if equal times have equal
	// texts. c.Compares reports an error if the argument can yield times in several formats.
	if slices.Contains([]Function{Min, Max, CountDistinct, ApproxDistinct}, f) && scalar.IsTime(argument.StaticType()) {
		c.Compares(arg, argument)
	}
	return true
}
