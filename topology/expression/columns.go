package expression

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// The functions of this file tell which fields and other parts of a record an expression reads.
// The description of the pipeline that checkpoints store derives from their results, and so do the
// key forms. If a new release gave more precise results, an unchanged pipeline would look edited.
//
// A column with ViaValue is a field that the expression writes as value.NAME. Its path begins with
// NAME. A column without it that is named "value" reads the record's whole value.

// Paths returns the parts of the value that the expression may read, each as the names that lead to
// it. The path of the whole value is empty.
func (p *Program) Paths() (paths [][]string) {
	for _, c := range p.Scalar().Columns() {
		var path []string
		for _, step := range c.Path {
			path = append(path, step.Name)
		}
		switch {
		case c.ViaValue || !Attribute(c.Name()):
			paths = append(paths, path)
		case c.Name() == "value":
			paths = append(paths, path[1:])
		}
	}
	return paths
}

// identifier returns the variable of expr's environment through which c is read. A member of a
// known object has a name of its own, such as left.total.
func (s *Scope) identifier(c scalar.Column) string {
	if c.ViaValue {
		return "value"
	}
	name := c.Name()
	for _, step := range c.Path[1:] {
		if _, isObject := s.shape.Objects[name]; !isObject || Attribute(name) {
			break
		}
		name += "." + step.Name
	}
	return name
}

// identifiers returns the identifiers of columns, each once.
func (s *Scope) identifiers(columns []scalar.Column) (names []string) {
	for _, c := range columns {
		if name := s.identifier(c); !isInternal(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// inputs returns the fields and attributes of the record that reading the given columns needs. The
// result has "value" only if a column reads the whole value, and value.NAME for each ViaValue column.
func (s *Scope) inputs(columns []scalar.Column) (inputs []string) {
	whole := slices.ContainsFunc(columns, func(c scalar.Column) bool { return c.Name() == "value" && !c.ViaValue })
	for _, name := range s.identifiers(columns) {
		if name != "value" || whole {
			inputs = append(inputs, s.recordName(name))
		}
	}
	for _, c := range columns {
		if c.ViaValue {
			inputs = append(inputs, s.recordName(memberPrefix+c.Name()))
		}
	}
	return inputs
}
