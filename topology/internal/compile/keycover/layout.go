package keycover

import (
	"maps"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
)

// The layout of a key lists its parts, with their types where those are known. After key: [shop,
// day], it has two parts. A top-3 by that key adds a third for the slot of each row. A new key
// keeps the rows of a table apart if it keeps all parts. The zero unique.Key is a key whose parts
// are unknown.
//
// A top is the verb that keeps the first N rows of each key.

// LayoutOf returns the layout of the keys of a source or an operator.
func LayoutOf(g *dag.Graph, stream string) unique.Key {
	o := g.Operator(stream)
	if o == nil {
		return ofSource(g.Source(stream))
	}

	two := o.Compiled.TwoInputs
	// A foreign-key join and a broadcast join give each result the key of its left record.
	keepsLeftKey := two != nil && (two.ByLeftKey || two.Broadcast)
	switch {
	// An UNNEST of a table makes several rows of one parent row. The verb merge (Merger) tags each
	// key to tell its inputs apart.
	case o.ExpandsTable(): // the parent's key and the position
		return unique.List(LayoutOf(g, o.From[0]), unique.Key{})
	case o.Merger() != nil: // the tag and the key
		return unique.List(unique.Key{}, unique.Key{})
	case o.Compiled.Traits.Ranked.Numbered:
		return ofRankedRows(g, o)
	// The verb makes its own keys, or a join has a key for each pair of rows. Their parts are
	// unknown.
	case o.Compiled.KeyMeans != "", two != nil && two.ByPair:
		return unique.Key{}
	case o.Key != nil && !keepsLeftKey:
		return ofProgram(o.Key.Program, o.In.Types)
	// The results keep the keys of the only input, which for a join is its left side.
	case len(o.From) == 1:
		return LayoutOf(g, o.From[0])
	}
	return unique.Key{}
}

// ofRankedRows returns the layout for a top that numbers its rows: the parts of the top's key, and
// then that number. It is unknown if those parts are.
func ofRankedRows(g *dag.Graph, o *dag.OperatorNode) unique.Key {
	list := LayoutOf(g, o.From[0])
	if o.Key != nil {
		list = ofProgram(o.Key.Program, o.In.Types)
	}
	// Without a key of its own, a top over several inputs may get keys of different layouts.
	if list.Parts == nil || o.Key == nil && len(o.From) > 1 {
		return unique.Key{}
	}

	parts := maps.Clone(list.Parts)
	parts[strconv.Itoa(len(parts)+1)] = unique.OfType(types.Of(types.BigInt))
	return unique.Key{Parts: parts}
}

// ofSource returns the layout of a source's keys: the columns of its primary_key, or else the
// declared type of its Kafka keys. A column of primary_key gets IsColumn in place of a type, which
// means that any type as which an expression reads it counts as right.
func ofSource(s *dag.SourceNode) unique.Key {
	columns := s.Decoding.PrimaryKey()
	switch len(columns) {
	case 0:
		return unique.OfType(s.Decoding.DeclaredKey())
	case 1:
		return unique.Key{IsColumn: true}
	}

	l := unique.Key{Parts: map[string]unique.Key{}}
	for _, name := range columns {
		l.Parts[name] = unique.Key{IsColumn: true}
	}
	return l
}

// ofProgram returns the layout that a key expression gives. [shop, day] has two parts, and a
// constant has none. in has the types of the input fields.
func ofProgram(key *expression.Program, in scalar.Record) unique.Key {
	if e := key.SQL(); e != nil {
		return ofSQL(e)
	}
	if elements := in.Elements(key.Unguarded().Scalar().Root); elements != nil || key.Constant() {
		return unique.List(make([]unique.Key, len(elements))...)
	}
	return unique.Key{}
}

// ofSQL returns the layout of a key in SQL. ROW(a, b) has a part for each argument, and a constant
// has none. Any other expression gets the layout of its type.
func ofSQL(e *expr.Expr) unique.Key {
	if e.Constant() || e.Type.Kind == types.Null {
		return unique.List()
	}
	if e.Op != expr.Call || e.Name != "ROW" {
		return unique.OfType(e.Type)
	}

	var elements []unique.Key
	for _, arg := range e.Args {
		elements = append(elements, ofSQL(arg))
	}
	return unique.List(elements...)
}
