package expression

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/file"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/topology/row"
)

// expr sees a timestamp or a date as a string, and would compare it as text. That is wrong for times
// with different offsets, for example. So such a comparison is replaced by a call of a function
// whose name is timePrefix followed by the operator, such as $time<.
const timePrefix = "$time"

var comparisonOperators = []string{"==", "!=", "<", "<=", ">", ">="}

// timeComparisons is the patch that makes this replacement. It holds the source positions of the
// operators that compare times.
type timeComparisons map[file.Location]bool

// Visit implements ast.Visitor.
func (places timeComparisons) Visit(node *ast.Node) {
	n, ok := (*node).(*ast.BinaryNode)
	if !ok || !places[n.Location()] {
		return
	}
	if slices.Contains(comparisonOperators, n.Operator) || n.Operator == "in" {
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

// amongTimes returns the implementation of "x in y" for an x that is a time. It compares x with each
// element of a list, or each member name of an object. The result is false if y is null.
func amongTimes() func(at, among row.Value) (row.Value, error) {
	equals := comparingTimes("==")
	return func(at, among row.Value) (found row.Value, err error) {
		found = row.OfBool(false)
		try := func(other row.Value, err error) error {
			if err == nil && !found.Bool() {
				found, err = equals(at, other)
			}
			return err
		}
		switch text := among.Text(); {
		case among.IsNull():
		case among.Kind() != row.IsJSON:
			err = errors.New("in needs a list or an object on its right")
		case bytes.HasPrefix(text, []byte("{")):
			err = lazyjson.Members(text, func(name, _ []byte) error { return try(row.OfText(name), nil) })
		default:
			err = lazyjson.Elements(text, func(element []byte) error { return try(row.FromJSON(element)) })
		}
		return found, err
	}
}

// sortAsText reports whether two texts are dates, or times in UTC with a fraction of the same number
// of digits, such as 2026-01-02T03:04:05.678Z. Their order as text is then that of their times, so
// they need no parsing.
func sortAsText(a, b []byte) bool {
	const separator, point = len(time.DateOnly), len(time.DateTime)
	// A space before the Z is refused, because it would take the place of a digit. Texts of equal
	// length could then have fractions of different lengths.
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
	// If timetext cannot read the text, only one that begins with a sign is tried further.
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
