package over

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// A call is one window function in a field of over, such as sum(amount).rows(10) or lag(price). Its
// frame is the range of the key's records that it covers. This file parses and describes calls.

// The functions that are not aggregates.
const lag, lead, rowNumber, rank, denseRank = "lag", "lead", "row_number", "rank", "dense_rank"

// maxCalls limits the different calls of an operator, and maxRows a frame or an offset.
const maxCalls, maxRows = 200, 1_000_000_000

// Call describes a call in stored state. Its Name is that of the first field that uses it.
type Call struct {
	accumulate.Field
	// Offset is that of lag and lead, and Default is their expression for an absent record.
	Offset  int64  `json:"offset,omitempty"`
	Default string `json:"default,omitempty"`
	// Size is the number of rows in the frame, or with Range the number of milliseconds. Both count
	// the current one. 0 means that the frame has no start.
	Size  int64 `json:"size,omitempty"`
	Range bool  `json:"range,omitempty"`
}

// String returns the call as in a pipeline file. Checkpoints store that text, and compare it after
// an edit.
func (c Call) String() string { return c.spelled(time.Duration.String) }

// inMessage returns the call as in a pipeline file, with its durations in the form that messages
// use.
func (c Call) inMessage() string { return c.spelled(duration.Format) }

// spelled returns the text of the call with its frame. spell formats the duration of a range.
func (c Call) spelled(spell func(time.Duration) string) string {
	switch text := c.Field.String(); {
	case c.Default != "":
		return fmt.Sprintf("%s(%s, %d, %s)", c.Function, c.Argument, c.Offset, c.Default)
	case c.Offset > 1:
		return fmt.Sprintf("%s(%s, %d)", c.Function, c.Argument, c.Offset)
	case c.Range && c.Size > 0:
		return fmt.Sprintf("%s.range(%q)", text, spell(time.Duration(c.Size-1)*time.Millisecond))
	case c.Range:
		return text + ".range()"
	case c.Size > 0:
		return fmt.Sprintf("%s.rows(%d)", text, c.Size)
	default:
		return text
	}
}

func (c Call) isRank() bool {
	return c.Function == rowNumber || c.Function == rank || c.Function == denseRank
}

// isAggregate reports whether c is neither a rank nor lag or lead. Only lag and lead have an
// Offset.
func (c Call) isAggregate() bool { return c.Offset == 0 && !c.isRank() }

// call is a compiled Call.
type call struct {
	Call
	// column has the argument, and for an aggregate the function.
	column accumulate.Column
	// fallback is the compiled Default of lag or lead, or nil.
	fallback *expression.Program
}

// spelled returns the call with another text for each expression.
func (c call) spelled(text func(*expression.Program) string) string {
	described := c.Call
	if c.column.Argument != nil {
		described.Argument = text(c.column.Argument)
	}
	if c.fallback != nil {
		described.Default = text(c.fallback)
	}
	return described.String()
}

// same reports whether two calls have the same results, however they are spelled.
func (c call) same(d call) bool {
	canonical := func(p *expression.Program) string { return p.Scalar().Canonical() }
	return c.Function == d.Function && c.Type == d.Type && c.Exact == d.Exact &&
		c.spelled(canonical) == d.spelled(canonical)
}

// isCall tells the verb's calls from other functions, which include max(a, b).
func isCall(site expression.CallSite) bool {
	if f, known := accumulate.Parse(site.Name); known {
		// Some aggregates share their name with an ordinary function, so a comma between arguments
		// means the ordinary one. The aggregates that package accumulate lists after Last have no
		// such namesake, and may take a second argument themselves.
		return site.Commas == 0 || f > accumulate.Last
	}
	return slices.Contains([]string{lag, lead, rowNumber, rank, denseRank}, site.Name)
}

// call compiles a call without its frame. It reports false after an error.
func (c compiler) call(arg verb.Arg, site expression.CallSite) (compiled call, ok bool) {
	compiled.Name, compiled.Function = arg.Name, site.Name
	isNested := func(inner expression.CallSite) bool {
		// An inner name such as sum is allowed, because it may be the ordinary function over a
		// list.
		_, aggregate := accumulate.Parse(inner.Name)
		return isCall(inner) && !aggregate
	}
	switch inner := expression.FindCalls(site.Arguments(arg.Text), isNested); {
	case inner != nil:
		c.Errorf(arg, "%s is inside %s; compute it in an operator before this one", inner[0].Name, site.Name)
	case compiled.isRank() && strings.TrimSpace(site.Arguments(arg.Text)) != "":
		c.Errorf(arg, "%s() takes no argument, because it counts by time; use the verb top to rank by a value", site.Name)
	case compiled.isRank():
		ok = true
	case site.Name == lead && !c.ordered:
		c.Errorf(arg, "lead needs the order of event time; set time on the sources, and remove order: arrival")
	case site.Name == lag, site.Name == lead:
		ok = c.neighbour(&compiled, arg, site.Split(arg.Text))
	default:
		columns, _ := accumulate.Compile(c.Compiler, verb.Arg{Items: []verb.Arg{arg.Slice(site.Start, site.End)}})
		if ok = len(columns) == 1; ok {
			compiled.column, compiled.Field = columns[0], columns[0].Field()
		}
	}
	return compiled, ok
}

// neighbour compiles the arguments of lag or lead, and reports false if the call is unusable. parts
// has the start and the end of each argument in arg.Text: the value, then optionally the offset and
// the default.
func (c compiler) neighbour(into *call, arg verb.Arg, parts [][2]int) bool {
	part := func(i int) verb.Arg {
		a := arg.Slice(parts[i][0], parts[i][1])
		text := strings.TrimSpace(a.Text)
		start := strings.Index(a.Text, text)
		return a.Slice(start, start+len(text))
	}
	if len(parts) > 3 || part(0).Text == "" {
		c.Errorf(arg, "expected %s(value), %[1]s(value, offset) or %[1]s(value, offset, default)", into.Function)
		return false
	}
	value := c.program(part(0))
	if value == nil {
		return false
	}
	into.column.Argument, into.Argument, into.Type, into.Offset = value, value.Source(), value.Type().String(), 1
	if len(parts) > 1 {
		into.Offset = c.Int(part(1), 1, maxRows)
	}
	if len(parts) < 3 {
		return true
	}
	if into.fallback = c.program(part(2)); into.fallback == nil {
		return false
	}
	if from, to := into.fallback.Type(), value.Type(); !converts(from, to) {
		c.Errorf(arg, "the default of %s is of type %s, expected %s as its value has", into.Function, from, to)
	}
	into.Default = into.fallback.Source()
	return true
}

// converts reports whether a value of the first type can stand for one of the second. A value of
// type Any is not checked here.
func converts(from, to row.Type) bool {
	isNumber := from == row.Int || from == row.Float || from == row.Decimal
	return from == to || from == row.Any || to == row.Any || isNumber && (to == row.Float || to == row.Decimal)
}

var frameSuffix = regexp.MustCompile(`^\s*\.(rows|range)\(\s*["']?([^()]*?)["']?\s*\)`)

// frame reads a suffix such as .rows(3) or .range("1h") at the start of rest. It returns the length
// of that suffix, or 0 if there is none.
func (c compiler) frame(into *Call, rest verb.Arg) int {
	found := frameSuffix.FindStringSubmatch(rest.Text)
	if found == nil {
		return 0
	}
	// found[1] is "rows" or "range", and found[2] is the argument without quotes.
	rest.Text, into.Range = found[2], found[1] == "range"
	switch {
	case !into.isAggregate():
		c.Errorf(rest, "%s takes no frame; remove .%s(...)", into.Function, found[1])
	case !into.Range:
		into.Size = c.Int(rest, 1, maxRows)
	case rest.Text != "":
		// The size also counts the millisecond of the current record.
		into.Size = c.Duration(rest, 0).Milliseconds() + 1
	}
	return len(found[0])
}
