package sqleval

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// keptMembersCall is a function that only the optimizer calls. Its first argument is a nested value,
// and each further one is an ARRAY of names, the path to a member. No script or stored plan has it.
const keptMembersCall = "KEPT_MEMBERS"

// minPruned is the size in bytes below which a value stays whole. Pruning it would save little, and
// an error that shows the row says more with all members.
const minPruned = 128

// KeepingMembers returns an expression that computes e, and may drop all but the members at the
// given paths. Without paths, its result may be null.
func KeepingMembers(e *expr.Expr, paths [][]string) *expr.Expr {
	args := []*expr.Expr{e}
	for _, path := range paths {
		var names []*expr.Expr
		for _, name := range path {
			names = append(names, expr.StringLiteral(name))
		}
		args = append(args, expr.New(expr.Call, "ARRAY", types.ArrayOf(types.Of(types.String)), names...))
	}
	return expr.New(expr.Call, keptMembersCall, e.Type, args...)
}

// memberTree has the members to keep of an object, each with those of its own. It is nil for a value
// that stays whole.
type memberTree map[string]memberTree

func (t memberTree) add(path []*expr.Expr) {
	name := path[0].Name
	switch inner, known := t[name]; {
	case len(path) == 1:
		t[name] = nil
	case !known:
		t[name] = memberTree{}
		t[name].add(path[1:])
	case inner != nil:
		inner.add(path[1:])
	}
}

// appendKept appends the valid JSON text with only the members in t. A name that occurs twice stays so.
func (t memberTree) appendKept(dst, text []byte) (_ []byte, err error) {
	if t == nil || text[0] != '{' {
		return append(dst, text...), nil
	}

	dst = append(dst, '{')
	start := len(dst)
	err = lazyjson.Members(text, func(name, value []byte) (err error) {
		inner, keeps := t[string(name)]
		if !keeps {
			return nil
		}
		if len(dst) > start {
			dst = append(dst, ',')
		}
		dst, err = inner.appendKept(append(lazyjson.AppendQuoted(dst, name), ':'), value)
		return err
	})
	return append(dst, '}'), err
}

// keptMembers builds the call that KeepingMembers returns.
func keptMembers(e *expr.Expr) body {
	kept := memberTree{}
	for _, path := range e.Args[1:] {
		kept.add(path.Args)
	}
	return func(v []row.Value) (row.Value, error) {
		switch text := v[0].Text(); {
		case v[0].Kind() != row.IsJSON || len(text) < minPruned:
			return v[0], nil
		case len(kept) == 0 || text[0] != '{': // an array has no member with a name
			return null, nil
		}

		text, err := kept.appendKept(make([]byte, 0, minPruned), v[0].Text())
		if err != nil {
			return null, err
		}
		return row.FromJSON(text)
	}
}
