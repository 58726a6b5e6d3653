package expression

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// A simple expression has only fields, constants, operators and Weir's own functions. It never runs
// in expr's machine, which has other rules: for example, the machine reads all fields first, and
// accepts "true && 1". Results depend on which expressions are simple, so that set must not change.

// isSimple reports whether the given parts of a patched tree are simple.
func (s *Scope) isSimple(calls library, nodes ...scalar.Node) bool {
	return !slices.ContainsFunc(nodes, func(n scalar.Node) bool {
		switch n := n.(type) {
		case scalar.Column:
			return !s.isSimpleColumn(n)
		case scalar.Call:
			return !s.isSimpleCall(calls, n)
		}
		return false
	})
}

// isSimpleColumn reports whether a simple expression may read c. The form value.NAME is simple for
// JSON, unless it is written value?.NAME, and for a declared column of a row. Any other name is
// simple, except headers and the whole value of a row.
func (s *Scope) isSimpleColumn(c scalar.Column) bool {
	isRow := s.shape.Format == format.Row
	if c.ViaValue {
		return s.shape.Format == format.JSON && !c.Path[0].Optional || isRow && s.shape.Fields.Index(c.Name()) >= 0
	}
	return c.Name() != "headers" && (c.Name() != "value" || !isRow)
}

// isSimpleCall reports whether c and its arguments are simple. A member access is simple only with
// a constant name, and the operator in only with a range, as in x in 1..9.
func (s *Scope) isSimpleCall(calls library, c scalar.Call) bool {
	var known bool
	switch c.Fn {
	case "and", "or", "not", "if", "??", "shared":
		known = true
	// A chain is a series of member accesses with ?., as in a?.b.c. It is simple only in a scope with
	// known objects, where the patch qualify has made every access of the chain optional.
	case "chain":
		known = s.hasObjects()
	case "member", "member?":
		name, _ := c.Args[1].(scalar.Const)
		known = name.Type == row.String
	case "in":
		set, _ := c.Args[1].(scalar.Call)
		return set.Fn == ".." && s.isSimple(calls, c.Args[0], set.Args[0], set.Args[1])
	default:
		known = calls[strings.TrimPrefix(c.Fn, "weir.")] != nil || generalOperation(c.Fn, len(c.Args)) != nil
	}
	return known && s.isSimple(calls, c.Args...)
}

// simpleEvaluator returns the general path of a simple expression. Each frame compiles it on first use.
func (s *Scope) simpleEvaluator(code *typed.Code) evaluator {
	switch root := code.Root.(type) {
	case scalar.Const:
		v, err := typed.NewGeneral(code, nil).Eval()
		return func(*Frame) (row.Value, error) { return v, err }
	case scalar.Column:
		if len(root.Path) == 1 {
			return roundedIf(code.RoundsFloats, s.reader(root))
		}
	}

	readers := map[string]evaluator{}
	for _, c := range (scalar.Expr{Root: code.Root}).Columns() {
		readers[readerName(c)] = s.reader(c)
	}
	return func(f *Frame) (row.Value, error) {
		g := f.general[code]
		if g == nil {
			g = typed.NewGeneral(code, func(c scalar.Column) typed.Getter {
				read := readers[readerName(c)]
				return func() (row.Value, error) { return read(f) }
			})
			f.general[code] = g
		}
		return g.Eval()
	}
}

// roundedIf returns read itself if rounds is false. Otherwise the result rounds the numbers that
// it reads to the nearest float64 (row.Value.Rounded), as the legacy rules demand.
func roundedIf(rounds bool, read evaluator) evaluator {
	if !rounds {
		return read
	}
	return func(f *Frame) (row.Value, error) {
		v, err := read(f)
		if err != nil {
			return v, err
		}
		return v.Rounded()
	}
}
