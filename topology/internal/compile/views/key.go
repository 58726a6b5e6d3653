package views

import (
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// A view is read by the columns of its key. A SQL table declares those, but a pipeline file has
// only a key expression. This file infers the columns from it:
//
//	key: shop                one column, shop
//	key: [shop, lower(day)]  shop and key2
//	key: {s: shop, d: day}   s and d
//
// The option view.key gives them other names.

// key describes the keys of a sink. A composed key is a list or an object with several parts.
type key struct {
	// columns has the key's columns as the view shows them.
	columns []viewdef.Column
	// members has the name of each column within a composed key, and is nil if the whole key is one
	// column. A key that is written as CSV has no names, so cells lists the members in the order of
	// its cells. cells is nil unless the key is an object.
	members, cells []string
}

// wholeKey returns a key that is one column. A column of unknown type becomes text. The record keys
// 7 and 7.0 differ in Kafka, and would be merged into one row if they were compared as numbers.
func wholeKey(c viewdef.Column) key {
	if c.Kind == viewdef.Any {
		c = ofSQL(c.Name, types.Of(types.String))
	}
	return key{columns: []viewdef.Column{c}}
}

// listKey returns a composed key without cells, such as [a, b].
func listKey(columns []viewdef.Column) key {
	return key{columns: columns, members: viewdef.NamesOf(columns)}
}

// objectKey returns a composed key whose cells are in the order of columns.
func objectKey(columns []viewdef.Column) key {
	k := listKey(columns)
	k.cells = k.members
	return k
}

// keyNames returns view.key, or else the key of the sink's database table.
func keyNames(k *dag.SinkNode) []string {
	names := texts(k.Served.Get("key"))
	if names == nil {
		return dag.TargetOf(k).Table.KeyNames()
	}
	return names
}

// named applies the names of view.key or postgres.key to k. If their number differs from that of
// the inferred columns, they replace those columns. If all are members of an object key, they only
// reorder its columns. Otherwise they rename the columns by position.
func (k key) named(names []string) key {
	columns := make([]viewdef.Column, len(names))
	for i, name := range names {
		columns[i].Name = name
	}

	isOther := func(name string) bool { return !slices.Contains(k.cells, name) }
	switch {
	case names == nil:
		return k
	case len(names) != len(k.columns) && len(names) == 1:
		return wholeKey(columns[0])
	case len(names) != len(k.columns):
		return objectKey(columns)
	case !slices.ContainsFunc(names, isOther):
		for i, name := range names {
			columns[i] = k.columns[slices.Index(k.members, name)]
		}
		return key{columns, names, k.cells}
	}
	for i, c := range k.columns {
		columns[i].Type, columns[i].Kind = c.Type, c.Kind
	}
	return key{columns, k.members, k.cells}
}

// inferKey returns the key that all streams of a sink have. If the streams disagree, the whole key
// is one text column.
func inferKey(g *dag.Graph, k *dag.SinkNode) key {
	first := keyOfInput(g, k.From[0], &k.Inputs[0])
	for i, from := range k.From {
		if !reflect.DeepEqual(first, keyOfInput(g, from, &k.Inputs[i])) {
			return wholeKey(viewdef.Column{Name: dag.RecordKey})
		}
	}
	return first
}

// keyOfInput infers the key columns of one input, from the sink's key expression or else from that
// of the stream. It tries an object, SQL's KEY_OBJECT, a list, and the known parts of the stream's
// key. Any other key is one column.
func keyOfInput(g *dag.Graph, from string, in *dag.SinkInput) key {
	// source is the text of the key expression, and static is its type. layout has the parts of the
	// stream's key as far as they are known, even without an expression, as for a source's primary
	// key. A key on the sink replaces all three.
	source, static, layout := in.Shape.KeyedBy(), in.Shape.Types.Key, keycover.LayoutOf(g, from)
	if in.Key != nil {
		source, static, layout = in.Key.String(), in.Key.Program.StaticType(), unique.Key{}
	}
	source, _ = dag.CutKeyType(source)
	root := unwrap(expression.Parse(source))
	// parts has the type of each part of the key.
	parts := g.Stream(from).Lineage.KeyPartsAfter(in.Key, in.Shape.Types)

	if k := ofObject(root); k.members != nil {
		return k
	}
	if e := keycover.Outline(source); e != nil && e.Calls("KEY_OBJECT") && len(e.Args) > 0 {
		return ofKeyObject(e)
	}
	if elements := elementsOf(root); elements != nil && len(elements) == len(parts) {
		return ofList(in, elements, parts)
	}
	if len(layout.Parts) > 0 {
		return ofLayout(layout)
	}
	return wholeKey(ofStatic(columnFor(in, root, dag.RecordKey), static))
}

// unwrap returns the syntax tree inside a scalar.Opaque node, and any other node as it is. That
// wrapper only decides how an expression is evaluated, and this file needs just its syntax.
func unwrap(n scalar.Node) scalar.Node {
	if opaque, ok := n.(scalar.Opaque); ok {
		return opaque.Syntax
	}
	return n
}

// elementsOf returns the elements of a list such as [a, b], and nil for any other node.
func elementsOf(n scalar.Node) []scalar.Node {
	if list, ok := n.(scalar.Call); ok && list.Fn == "list" && len(list.Args) > 0 {
		return list.Args
	}
	return nil
}

// ofKeyObject returns the key of KEY_OBJECT('a', x, 'b', y), which has the columns a and b.
func ofKeyObject(e *expr.Expr) key {
	var columns []viewdef.Column
	for i := 1; i < len(e.Args); i += 2 {
		columns = append(columns, ofSQL(e.Args[i-1].Name, e.Args[i].Type))
	}
	return objectKey(columns)
}

// ofObject returns the key of an object such as {s: shop, d: day}. Its cells are sorted by name,
// because Weir writes the members of an object key in that order. It returns the zero key unless n
// is an object with constant names.
func ofObject(n scalar.Node) key {
	object, _ := n.(scalar.Call)
	if object.Fn != "object" {
		return key{}
	}

	var columns []viewdef.Column
	for _, member := range object.Args {
		// Each member is a call whose first argument is the member's name.
		pair, _ := member.(scalar.Call)
		name, _ := pair.Args[0].(scalar.Const)
		if name.Type != row.String {
			return key{}
		}
		columns = append(columns, viewdef.Column{Name: name.Text})
	}
	k := listKey(columns)
	k.cells = slices.Sorted(slices.Values(k.members))
	return k
}

// ofList returns the key of a list, whose elements have the types in static. A computed or repeated
// element is named by its position, as in key2.
func ofList(in *dag.SinkInput, elements []scalar.Node, static []*scalar.Type) key {
	var columns []viewdef.Column
	for i, element := range elements {
		name := columnFor(in, element, numbered(i))
		if viewdef.IndexOf(columns, name) >= 0 {
			name = numbered(i)
		}
		columns = append(columns, ofStatic(name, static[i]))
	}
	return listKey(columns)
}

// ofLayout describes the key of a source, or one that an operator composes. layout.Parts has the
// members of an object by name, or the elements of a list under "1", "2" and so on.
func ofLayout(layout unique.Key) key {
	var columns []viewdef.Column
	if _, isList := layout.Parts["1"]; isList {
		for i := range len(layout.Parts) {
			columns = append(columns, viewdef.Column{Name: numbered(i)})
		}
		return listKey(columns)
	}

	for _, name := range slices.Sorted(maps.Keys(layout.Parts)) {
		columns = append(columns, viewdef.Column{Name: name})
	}
	return objectKey(columns)
}

// numbered returns the default name of a part of the key: key1 for the index 0.
func numbered(part int) string { return dag.RecordKey + strconv.Itoa(part+1) }

// columnFor returns the column name for a part of a key. If the part is a plain field, that is the
// name of the field. It returns fallback for a computed part. It also does so if the sink's rows may
// have a different value under that name, because the key column would hide that value. If the rows
// already have a field named fallback, underscores are appended to fallback until it is unique.
func columnFor(in *dag.SinkInput, part scalar.Node, fallback string) string {
	for in.Shape.Fields.Index(fallback) >= 0 {
		fallback += "_"
	}
	field, _ := unwrap(part).(scalar.Column)
	if field.Kind != scalar.Field || len(field.Path) != 1 {
		return fallback
	}

	name, shape := field.Name(), &in.Shape
	// The name cannot clash with another value if the sink takes the key from the row itself, or if
	// typed rows have no such column.
	if in.Key != nil || shape.Format == format.Row && shape.Fields.Index(name) < 0 {
		return name
	}
	// The key was set upstream, and a map may have redefined the field since. So compare both in terms
	// of the sources.
	inRow := unwrap(expression.Parse(dag.Meaning(shape, name)))
	inKey := unwrap(expression.Parse(dag.Meaning(shape, dag.RecordKey)))
	isSame := func(n scalar.Node) bool { return n != nil && reflect.DeepEqual(n, inRow) }
	if isSame(inKey) || slices.ContainsFunc(elementsOf(inKey), isSame) {
		return name
	}
	return fallback
}
