package relation

import (
	"slices"

	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
)

// Side is an input of a join or of UNNEST. The step stores and passes on only the columns that the
// query uses, which it is said to carry. They have the same fields before and after that step, so
// one expression can read them in both places.
type Side struct {
	Input *Relation
	// Key computes the join key from Carried. It is nil for a table that has that key already.
	Key *expr.Expr
	// TTL limits the stored rows of a side of a regular join. It is a duration, connector.Forever,
	// or empty.
	TTL string
	// Until computes the last event time of the other side that a row can match. It may be nil.
	Until *expr.Expr
	// Retime is nil unless a temporal join reads its table at another time than the event time.
	Retime *eventtime.Retime

	// Alias names the side in a message.
	Alias string
	// Columns read the fields that the side can carry. Used has, by field, those that an expression
	// has named. Fields has the names by which Has recognizes the side's columns.
	Columns []Column
	Used    map[string]Column
	Fields  FieldSet
	// BeforeJoin is a copy of Columns from before a regular join removed their timings.
	BeforeJoin []Column
}

// Carried returns the columns that the query uses, sorted by field. If it uses none, as COUNT(*)
// may, a constant column stands in, so that each row still has a value.
func (s *Side) Carried() (columns []Column) {
	for _, c := range s.Used {
		columns = append(columns, c)
	}
	if columns == nil {
		return []Column{{Field: "present", Value: expr.IntLiteral(1)}}
	}
	return SortedByField(columns)
}

// Has reports whether e reads nothing but the columns of s.
func (s *Side) Has(e *expr.Expr) bool {
	// expr.Part reads the record's key, whole value or metadata, which is no column of s.
	if e.Op == expr.Field || e.Op == expr.Part {
		return e.Op == expr.Field && s.Fields[e.Name]
	}
	return !slices.ContainsFunc(e.Args, func(arg *expr.Expr) bool { return !s.Has(arg) })
}

// Holds reports whether e is a reference to a column of s whose value is part, one part of the
// side's unique key.
func (s *Side) Holds(e *expr.Expr, part Column) bool {
	return slices.ContainsFunc(s.Columns, func(c Column) bool {
		return c.Read.Text == e.Text && c.holdsPart(part)
	})
}

// Grows reports whether the side gets a further row for each record of a stream.
func (s *Side) Grows() bool { return s.Input.GrowsWithStream() }

// OpenParts returns the parts of the side's unique key that the expressions in values do not
// determine. If there is none, those expressions identify a row. A stream has no key, and so always
// has one such part.
func (s *Side) OpenParts(values []*expr.Expr) []Column {
	if !s.Input.Updating {
		return []Column{HiddenPart("row of " + s.Alias)}
	}
	parts := slices.Clone(s.Input.Key)
	for i, part := range parts {
		// Messages show these names, so they get the alias, as in o.id. The result of a join has no
		// single alias, so its names stay as they are.
		if s.Input.Join == nil && !isHiddenPart(part) {
			parts[i].Name = s.Alias + "." + part.Name
		}
	}

	// Keep the columns that values read, and drop each part that those columns determine.
	given := slices.DeleteFunc(slices.Clone(s.Columns), func(c Column) bool {
		return !slices.ContainsFunc(values, func(e *expr.Expr) bool { return expr.SameText(e, c.Read) })
	})
	return slices.DeleteFunc(parts, func(part Column) bool { return UniqueKey{part}.IsAmong(given) })
}

// IsUniqueBy reports whether no two rows of s agree in the values.
func (s *Side) IsUniqueBy(values []*expr.Expr) bool { return len(s.OpenParts(values)) == 0 }
