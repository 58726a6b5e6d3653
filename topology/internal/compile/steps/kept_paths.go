package steps

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// An expression keeps a part of a record if different values of that part give different results.
// Two records with the same key [shop, lower(city)] have the same shop, but perhaps not the same city.

// KeyRoot begins the path of the record's key, or of a member of that key. Any other path leads into
// the value.
const KeyRoot = "\x00key"

// KeptPaths returns the parts of a record that p keeps.
func KeptPaths(p *expression.Program) [][]string {
	if e := SQL(p.Source()); e != nil {
		return keptInSQL(e)
	}
	return keptInTree(p.Scalar().Root)
}

// KeptPathsOf is KeptPaths for the text of an expression.
func KeptPathsOf(text string) [][]string {
	if e := SQL(text); e != nil {
		return keptInSQL(e)
	}
	return keptInTree(expression.Parse(text))
}

func keptInSQL(e *expr.Expr) (paths [][]string) {
	if path, isCopy := copiedInSQL(e); isCopy {
		return [][]string{path}
	}
	if e.Op == expr.Part && e.Name == "KEY" {
		path := []string{KeyRoot}
		for _, member := range e.Args {
			path = append(path, member.Name)
		}
		return [][]string{path}
	}
	if expr.KeepsArguments(e) {
		for _, arg := range e.Args {
			paths = append(paths, keptInSQL(arg)...)
		}
	}
	return paths
}

func keptInTree(n scalar.Node) (paths [][]string) {
	switch n := n.(type) {
	case scalar.Column:
		return pathsOfColumn(n)
	case scalar.Opaque:
		return keptInTree(n.Syntax)
	case scalar.Call:
		if slices.Contains([]string{"list", "object", "pair", "expr.string"}, n.Fn) {
			for _, arg := range n.Args {
				paths = append(paths, keptInTree(arg)...)
			}
		}
	}
	return paths
}

// pathsOfColumn returns the path of c, or none if c reads neither the key nor the value.
func pathsOfColumn(c scalar.Column) [][]string {
	var path []string
	for _, step := range c.Path {
		path = append(path, step.Name)
	}

	switch {
	case c.Kind == scalar.Field, c.Kind == scalar.Object:
		return [][]string{path}
	case c.Kind == scalar.NamedKey, c.Kind == scalar.Attribute && c.Name() == dag.RecordKey:
		return [][]string{slices.Concat([]string{KeyRoot}, path[1:])}
	case c.Kind == scalar.Attribute && c.Name() == dag.WholeValue && len(path) > 1:
		return [][]string{path[1:]}
	}
	return nil
}
