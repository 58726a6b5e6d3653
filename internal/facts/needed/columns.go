package needed

import "slices"

// Columns is a set of columns or top-level JSON members. The zero value is empty.
type Columns struct {
	// If c.all is false, c.names lists the columns in the set. If c.all is true, the set has every
	// column except those in c.names.
	all   bool
	names []string
}

// All returns the set that stands for the whole value.
func All() Columns { return Columns{all: true} }

// With returns c with further names.
func (c Columns) With(names ...string) Columns { return c.Union(Columns{names: names}) }

// WithPaths returns c with the columns that paths lead into. An empty path is the whole value.
func (c Columns) WithPaths(paths ...[]string) Columns {
	for _, path := range paths {
		if len(path) == 0 {
			return All()
		}
		c = c.With(path[0])
	}
	return c
}

// Without returns c without a name.
func (c Columns) Without(name string) Columns { return c.complement().With(name).complement() }

func (c Columns) complement() Columns { return Columns{all: !c.all, names: c.names} }

// Union returns the columns that c or other has.
func (c Columns) Union(other Columns) Columns {
	all := c.all || other.all
	// If the union has the form "all except", it lists only the names that neither set has.
	names := slices.DeleteFunc(slices.Concat(c.names, other.names), func(name string) bool {
		return all && (c.Has(name) || other.Has(name))
	})
	slices.Sort(names)
	return Columns{all: all, names: slices.Compact(names)}
}

// Has reports whether the set includes a name.
func (c Columns) Has(name string) bool { return c.all != slices.Contains(c.names, name) }

// IsEmpty reports whether the set includes no name.
func (c Columns) IsEmpty() bool { return !c.all && len(c.names) == 0 }

// Names returns the sorted names. It returns nil for a set that cannot be listed, because it is All
// or all but some columns. An empty set gives an empty slice that is not nil.
func (c Columns) Names() []string {
	if c.all {
		return nil
	}
	return append([]string{}, c.names...)
}
