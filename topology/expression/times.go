package expression

import (
	"math"
	"slices"
	"time"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"
	"github.com/expr-lang/expr/parser"

	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/topology/internal/scalar"
	"github.com/weirstream/weir/topology/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// A timestamp or a date is a string for expr. A comparison with one becomes a call of the function
// that is named by timePrefix and the operator.
const timePrefix = "$time"

var comparisonOperators = []string{"==", "!=", "<", "<=", ">", ">="}

// timeComparisons holds the places of the operators that have a time as an operand.
type timeComparisons map[file.Location]bool

// timeComparisons takes the tree as the parser returns it, before any patch.
func (s *Scope) timeComparisons(source string, root ast.Node) timeComparisons {
	places := timeComparisons{}
	ast.Find(root, func(node ast.Node) bool {
		n, ok := node.(*ast.BinaryNode)
		if ok && (n.Operator == "in" || slices.Contains(comparisonOperators, n.Operator)) {
			places[n.Location()] = s.isTime(source, n.Left) || s.isTime(source, n.Right)
		}
		return false
	})
	return places
}

func (s *Scope) isTime(source string, n ast.Node) bool {
	return scalar.IsTime(s.shape.Types.TypeOf(scalar.Expr{Root: s.lower(source, n)}))
}

// IsTime reports whether the scope knows an expression to be a timestamp or a date. It does not change
// s. It is for Weir's compiler.
func (s *Scope) IsTime(source string) bool {
	tree, err := parser.Parse(source)
	return err == nil && s.isTime(source, tree.Node)
}

// Visit implements ast.Visitor.
func (places timeComparisons) Visit(node *ast.Node) {
	n, ok := (*node).(*ast.BinaryNode)
	if !ok || !places[n.Location()] {
		return
	}
	_, isList := n.Right.(*ast.ArrayNode)
	if slices.Contains(comparisonOperators, n.Operator) || n.Operator == "in" && isList {
		ast.Patch(node, call(timePrefix+n.Operator, n.Left, n.Right))
	}
}

// comparingTimes returns a comparison that orders two times. It treats any other values as usual, so
// that day >= "2026-01" compares the texts.
func comparingTimes(operator string) func(l, r row.Value) (row.Value, error) {
	apply := operation(operator)
	return func(l, r row.Value) (row.Value, error) {
		if l.Kind() != row.IsString || r.Kind() != row.IsString || sortAsText(l.Text(), r.Text()) {
			return apply(l, r)
		}
		a, leftIsTime := instantOf(l.Text())
		b, rightIsTime := instantOf(r.Text())
		if !leftIsTime || !rightIsTime {
			return apply(l, r)
		}
		return apply(row.OfInt(int64(a.Compare(b))), row.OfInt(0))
	}
}

// amongTimes returns the operator in for a time and a list.
func amongTimes() func(at, list row.Value) (row.Value, error) {
	equals := comparingTimes("==")
	return func(at, list row.Value) (found row.Value, err error) {
		found = row.OfBool(false)
		err = lazyjson.Elements(list.Text(), func(element []byte) error {
			other, err := row.FromJSON(element)
			if err == nil && !found.Bool() {
				found, err = equals(at, other)
			}
			return err
		})
		return found, err
	}
}

// sortAsText reports whether two texts are dates, or times in UTC with the same number of digits.
func sortAsText(a, b []byte) bool {
	const separator, point = len(time.DateOnly), len(time.DateTime)
	inUTC := func(text []byte) bool {
		return len(text) > point+1 && text[separator] == 'T' && text[point] == '.' &&
			text[len(text)-2] != ' ' && text[len(text)-1] == 'Z'
	}
	return len(a) == len(b) && (len(a) == separator || inUTC(a) && inUTC(b))
}

// instantOf reads a time as package timetext does. It also reads what only a schema can give: an
// infinity, or a year with a sign.
func instantOf(text []byte) (time.Time, bool) {
	switch string(text) {
	case logical.Infinity:
		return time.Unix(math.MaxInt64/2, 0), true
	case logical.NegativeInfinity:
		return time.Unix(math.MinInt64/2, 0), true
	}
	if at, _, ok := timetext.Parse(string(text)); ok || len(text) == 0 || text[0] != '+' && text[0] != '-' {
		return at, ok
	}
	quoted := lazyjson.AppendQuoted(nil, text)
	if days, err := logical.ParseDate(quoted); err == nil {
		return time.Unix(0, 0).UTC().AddDate(0, 0, int(days)), true
	}
	seconds, nanos, err := logical.ParseInstant(quoted)
	return time.Unix(seconds, int64(nanos)), err == nil
}
