package datafile

import (
	"fmt"

	ice "github.com/apache/iceberg-go"
)

// Another program may give the table a column of a type such as variant or geometry, at any depth.
// A Layout omits it. Readers take a column that a file lacks as null.

// writable returns the fields without the columns that the package cannot write, and notes those.
func (l *Layout) writable(fields []ice.NestedField) (kept []ice.NestedField) {
	for _, f := range fields {
		if f.Type = l.writablePart(f.Type); f.Type != nil {
			kept = append(kept, f)
		} else {
			l.omitted[f.ID] = f.Name
		}
	}
	return kept
}

// writablePart returns nil if nothing is left of t.
func (l *Layout) writablePart(t ice.Type) ice.Type {
	switch t := t.(type) {
	case *ice.StructType:
		if fields := l.writable(t.FieldList); fields != nil {
			return &ice.StructType{FieldList: fields}
		}
	case *ice.ListType:
		list := *t
		if list.Element = l.writablePart(t.Element); list.Element != nil {
			return &list
		}
	case *ice.MapType:
		entries := *t
		entries.KeyType, entries.ValueType = l.writablePart(t.KeyType), l.writablePart(t.ValueType)
		if entries.KeyType != nil && entries.ValueType != nil {
			return &entries
		}
	default:
		if primitiveNode(t) != nil {
			return t
		}
	}
	return nil
}

// checkColumn fails if a column of a file could be misread, or if the layout omits it, so that a
// copy would lose its values. The inner form of a column that is not asked for does not matter.
func (l *Layout) checkColumn(c fileColumn) error {
	for _, s := range c.steps {
		switch {
		case s.repeated:
		case s.id <= 0:
			return fmt.Errorf("%w: a column has no field ID", ErrForeign)
		case l.omitted[s.id] != "":
			return fmt.Errorf("%w: it has the column %s, whose type Weir cannot copy", ErrForeign, l.omitted[s.id])
		case !l.has[s.id]:
			return nil
		}
	}
	// A repeated node is either the group inside a list or a map, or a list in a legacy form.
	if c.Repeated() {
		return fmt.Errorf("%w: a column is a list of two levels", ErrForeign)
	}
	return nil
}
