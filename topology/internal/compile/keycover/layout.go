package keycover

import (
	"strconv"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/types"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// Layout is what is known of a key, or of a part of one. The zero value knows nothing.
type Layout struct {
	Type types.Type
	// IsColumn is true for a column of primary_key, which has the type that its readers state.
	IsColumn bool
	// Parts has the members by name, or the elements by their position from 1. It is nil if they are
	// unknown, and empty for a constant.
	Parts map[string]Layout
}

// LayoutOf returns the layout of the keys of a source or an operator.
func LayoutOf(g *dag.Graph, stream string) Layout {
	o := g.Operator(stream)
	if o == nil {
		return ofSource(g.Source(stream))
	}

	two := o.Compiled.TwoInputs
	keepsLeftKey := two != nil && (two.ByLeftKey || two.Broadcast)
	switch {
	case o.ExpandsTable(): // the parent's key and the position
		return listOf(LayoutOf(g, o.From[0]), Layout{})
	case o.Merger() != nil: // the tag and the key
		return listOf(Layout{}, Layout{})
	case o.Compiled.KeyMeans != "", two != nil && two.ByPair:
		return Layout{}
	case o.Key != nil && !keepsLeftKey:
		return ofProgram(o.Key.Program, o.In.Types)
	case len(o.From) == 1:
		return LayoutOf(g, o.From[0])
	}
	return Layout{}
}

func ofSource(s *dag.SourceNode) Layout {
	columns := s.Decoding.PrimaryKey()
	switch len(columns) {
	case 0:
		return ofType(s.Decoding.DeclaredKey())
	case 1:
		return Layout{IsColumn: true}
	}

	l := Layout{Parts: map[string]Layout{}}
	for _, name := range columns {
		l.Parts[name] = Layout{IsColumn: true}
	}
	return l
}

func listOf(elements ...Layout) Layout {
	l := Layout{Parts: map[string]Layout{}}
	for i, element := range elements {
		l.Parts[strconv.Itoa(i+1)] = element
	}
	return l
}

func ofType(t types.Type) Layout {
	l := Layout{Type: t}
	if t.Kind == types.Struct {
		l.Parts = map[string]Layout{}
		for _, m := range t.Members() {
			l.Parts[m.Name] = ofType(m.Type)
		}
	}
	return l
}

func ofProgram(key *expression.Program, in scalar.Record) Layout {
	if e := key.SQL(); e != nil {
		return ofSQL(e)
	}
	if elements := in.Elements(key.Scalar().Root); elements != nil || key.Constant() {
		return listOf(make([]Layout, len(elements))...)
	}
	return Layout{}
}

func ofSQL(e *check.Expr) Layout {
	if e.Constant() || e.Type.Kind == types.Null {
		return listOf()
	}
	if e.Op != check.Call || e.Name != "ROW" {
		return ofType(e.Type)
	}

	var elements []Layout
	for _, arg := range e.Args {
		elements = append(elements, ofSQL(arg))
	}
	return listOf(elements...)
}
