package check

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// Side is an input of a join or of UNNEST. Its columns have the same fields before and after that
// step, so one expression can read them in both places.
type Side struct {
	Input *Relation
	// Key computes the join key from Carried. It is nil for a table that has that key already.
	Key *Expr
	// TTL is as in Group, for a side of a regular join.
	TTL string
	// Until computes the last event time of the other side that a row can match. It may be nil.
	Until *Expr
	// Retime is nil unless a temporal join reads its table at another time than the event time.
	Retime *Retime

	// Alias names the side in a message.
	Alias string
	// columns read the carried fields, and carried has those that an expression has named.
	columns []Column
	carried map[string]Column
	fields  fieldSet
	// beforeJoin has the columns with the timings that a regular join takes from them.
	beforeJoin []Column
}

// Carried returns the columns that the query uses, sorted by field. There is at least one.
func (s *Side) Carried() (columns []Column) {
	for _, c := range s.carried {
		columns = append(columns, c)
	}
	if columns == nil {
		return []Column{{Field: "present", Value: intLiteral(1)}}
	}
	return sortedByField(columns)
}

func sortedByField(columns []Column) []Column {
	return slices.SortedFunc(slices.Values(columns), func(a, b Column) int { return cmp.Compare(a.Field, b.Field) })
}

// shortHash names a text in a field.
func shortHash(text string) string {
	digest := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%x", digest[:6])
}

var plainField = regexp.MustCompile(`^\w{1,100}$`)

// newSide gives each column of in a field that starts with prefix, and that join.select can name.
func newSide(in *input, prefix string, at syntax.Pos) *Side {
	s := &Side{Input: in.Relation, Alias: in.alias, carried: map[string]Column{}, fields: fieldSet{}}
	windows := map[*Window]*Window{}
	joins := map[*joinID]*joinID{}
	for _, original := range in.names.columns {
		column, name := original, cmp.Or(original.carriedAs, original.Name)
		if !plainField.MatchString(name) {
			name = shortHash(name)
		}
		field := s.fields.claim(prefix + name)
		column.carriedAs, column.read = field, stored(original.read, Field, field)
		column.isProcTime = original.isProcTime || isProcTime(original.read, nil)
		column.use = func() {
			if _, done := s.carried[field]; !done {
				value := original.reference()
				value.Pos, s.carried[field] = at, Column{Field: field, Value: value}
			}
		}
		if w := column.timing.window; w != nil { // the sides of a self-join may be in different windows
			own := *w
			windows[w] = cmp.Or(windows[w], &own)
			column.timing.window = windows[w]
		}
		if j := column.timing.absent.join; j != nil { // and they may be different results of one full join
			joins[j] = cmp.Or(joins[j], new(joinID))
			column.timing.absent.join = joins[j]
		}
		s.columns = append(s.columns, column)
	}
	return s
}

// has reports whether e reads nothing but the columns of s.
func (s *Side) has(e *Expr) bool {
	if e.Op == Field || e.Op == Part {
		return e.Op == Field && s.fields[e.Name]
	}
	return !slices.ContainsFunc(e.Args, func(arg *Expr) bool { return !s.has(arg) })
}

// holds reports whether e is a column with the given part of the unique key.
func (s *Side) holds(e *Expr, part Column) bool {
	return slices.ContainsFunc(s.columns, func(c Column) bool {
		return c.read.Text == e.Text && c.holdsPart(part)
	})
}
