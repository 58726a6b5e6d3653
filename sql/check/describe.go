package check

import (
	"cmp"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
)

// DescribedColumn is a column of a table or a view.
type DescribedColumn struct {
	Name string
	Type types.Type
	// Key is true for a part of the unique key, and Time for the event time.
	Key, Time bool
}

// Describe returns the columns of each table and view of the script, by its name. A column has the
// type of the expression that reads it from a record (Read), or else of the one that computes it
// (Value). With neither, it has the type of an invalid expression.
func (s *Script) Describe() map[string][]DescribedColumn {
	all := map[string][]DescribedColumn{}
	for _, b := range s.named {
		for _, c := range b.relation.Columns {
			key := b.relation.Key.Has(c)
			all[b.name] = append(all[b.name], DescribedColumn{
				c.Name, cmp.Or(c.Read, c.Value, expr.Invalid()).Type, key, c.Timing.IsTime(),
			})
		}
	}
	return all
}

// Views returns the names of the views that exist at the end of the script. s.named has both
// tables and views, and only the relation of a table has the field Table set.
func (s *Script) Views() (names []string) {
	for _, b := range s.named {
		if b.relation != nil && b.relation.Table == nil {
			names = append(names, b.name)
		}
	}
	return names
}
