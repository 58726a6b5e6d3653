package sqleval

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// A query often reads several parts of one JSON text, as with JSON_VALUE(payload, '$.a.x') and
// JSON_VALUE(payload, '$.a.y'). This file compiles such calls for the fast path (see
// instructions.go). Each step of a path gets a register for the JSON that it selects. Calls whose
// paths begin alike share those registers, so $.a is looked up only once in the example.

// atPath compiles a call with a JSON path. If the path is computed, invalid or just $, there are no
// steps to share, and it is compiled like any other call.
func (m Emitter) atPath(e *expr.Expr) *fast.Register {
	path, err := parsePath(e.Args[1].Name)
	if !isName(e.Args[1]) || err != nil || len(path) == 0 {
		return m.call(e)
	}
	return m.selected(e, path...)
}

// selected compiles a call that reads a part of its first argument. All such calls share one scan of
// each object on their paths.
func (m Emitter) selected(e *expr.Expr, path ...step) *fast.Register {
	document := m.Emit(e.Args[0])
	part := document
	for _, s := range path {
		part = m.part(part, s)
	}

	return m.Builder.Pure("sql "+e.Text, func(out *fast.Register) fast.Instruction {
		// If the result is a string, a number in plain form keeps its text and needs no parsing.
		// JSON_QUERY is exempt, because it gives null for a number.
		copiesNumbers := e.Type.Kind == types.String && e.Name != "JSON_QUERY"
		return func() bool {
			if document.Value.IsNull() {
				return out.Set(null, nil)
			}
			if copiesNumbers && decimal.IsPlain(part.Value.Text()) {
				return out.Set(part.Value, nil)
			}
			return out.Set(resultOfPart(e, part.Value.Text()))
		}
	}, document, part)
}

// part compiles one step of a path in the JSON text x. Its result is a string with the JSON of the
// selected part, or an empty string if the text is invalid or lacks that part.
func (m Emitter) part(x *fast.Register, s step) *fast.Register {
	return m.Builder.Pure(fmt.Sprintf("sql part %q %d", s.name, s.index), func(out *fast.Register) fast.Instruction {
		if s.name == nil {
			return func() bool {
				// listPart is quick, but reads only a list without spaces. follow reads any JSON.
				part := listPart(x.Value.Text(), s.index)
				if part == nil {
					part = follow(x.Value, s)
				}
				return out.Set(row.OfText(part), nil)
			}
		}

		object, i := m.Builder.Member(x, s.name[0])
		return func() bool { return out.Set(row.OfText(object.Span(i).In(x.Value.Text())), nil) }
	}, x)
}
