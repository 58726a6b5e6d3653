package edit

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// The compiler knows some or all fields of a stream's values, with their types. That is the
// stream's shape. This file checks the edits of an operator against it, for example to catch a
// misspelled field, and derives the shape of the results.

// members returns the known members of the object at a path. An empty result means that nothing is
// known about the object, so it may have any member.
func members(s *format.Shape, object Path) row.Schema {
	if len(object) == 0 {
		return s.Fields
	}
	return s.Objects[strings.Join(object, ".")]
}

// NeedsField reports whether an edit is pointless unless some input has its field. That holds for a
// drop, and for a nested field whose new value is computed from the old one, as in a mask.
func NeedsField(e verb.Edit) bool {
	p, _ := e.Value.(*expression.Program)
	return e.Value == nil || p != nil && len(e.Path) > 1 &&
		slices.ContainsFunc(p.Paths(), func(read []string) bool { return Path(e.Path).Contains(read) })
}

// Check returns an error if the shape rules out an edit of the field at path. needed is true if the
// field must exist; see NeedsField. Check reports a path such as a.b where only a field named "a.b"
// is known, a needed field that is unknown, and a path that leads through a scalar. Below an object
// without known members, any path is accepted.
func Check(in *format.Shape, path Path, needed bool) error {
	for depth, name := range path {
		known := members(in, path[:depth])
		i, dotted := known.Index(name), strings.Join(path[depth:], ".")
		switch {
		case len(known.Columns) == 0:
			return nil
		case i < 0 && known.Index(dotted) >= 0:
			return fmt.Errorf("there is no field %s; write %s for the field with a dot in its name",
				path[:depth+1], slices.Concat(path[:depth], Path{dotted}))
		case i < 0 && needed:
			return unknownField(in, path[:depth+1], known)
		case i >= 0 && depth+1 < len(path) && known.Columns[i].Type != row.Any:
			return fmt.Errorf("%s is of type %s, expected an object", path[:depth+1], known.Columns[i].Type)
		}
	}
	return nil
}

func unknownField(in *format.Shape, path Path, known row.Schema) error {
	var names []string
	for _, c := range known.Columns {
		names = append(names, c.Name)
	}
	fix := "expected one of " + strings.Join(names, ", ")
	if in.Format == format.JSON && len(path) == 1 {
		fix += ", or a declaration in the fields of the source"
	}
	return fmt.Errorf("there is no field %s%s (%s)", path, nearest.Hint(path[len(path)-1], names), fix)
}

// Shape returns the top-level fields after the edits, and the members of each nested object by its
// path.
func Shape(in *format.Shape, edits []verb.Edit) (row.Schema, map[string]row.Schema) {
	out := &format.Shape{Fields: in.Fields, Objects: map[string]row.Schema{}}
	maps.Copy(out.Objects, in.Objects)
	for _, e := range edits {
		name := strings.Join(e.Path, ".")
		maps.DeleteFunc(out.Objects, func(object string, _ row.Schema) bool {
			return object == name || strings.HasPrefix(object, name+".")
		})
		for depth := range e.Path {
			// An object without known members may have any. If this one member were declared, it
			// would count as the only one.
			if len(members(in, e.Path[:depth]).Columns) == 0 {
				break
			}
			declare(out, e, depth)
		}
	}
	if len(out.Objects) == 0 {
		return out.Fields, nil
	}
	return out.Fields, out.Objects
}

// declare records an edit in out, for the name at one depth of the edit's path. It adds, replaces
// or removes that name among the known members of its object. Only the last name of the path gets
// the type of the new value. The names before it are objects, which have the type Any.
func declare(out *format.Shape, e verb.Edit, depth int) {
	object, column := Path(e.Path[:depth]), row.Column{Name: e.Path[depth]}
	known, isLeaf := members(out, object), depth+1 == len(e.Path)
	if p, ok := e.Assigned().(*expression.Program); ok && isLeaf {
		column.Type = p.Type()
		maps.Copy(out.Objects, p.Objects(strings.Join(e.Path, ".")))
	}
	known.Columns = slices.Clone(known.Columns)
	switch i := known.Index(column.Name); {
	case i < 0:
		known.Columns = append(known.Columns, column)
	case isLeaf && e.Value == nil:
		known.Columns = slices.Delete(known.Columns, i, i+1)
	default:
		known.Columns[i] = column
	}
	if depth == 0 {
		out.Fields = known
	} else {
		out.Objects[strings.Join(object, ".")] = known
	}
}
