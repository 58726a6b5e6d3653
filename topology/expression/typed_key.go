package expression

import (
	"fmt"

	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

// As returns a program that converts the results of p to a number or a bool. It also parses a
// string such as "7" or "true", because a record's key holds such values as text. The compiler
// implements key: NAME as TYPE with it.
func (p *Program) As(t row.Type) *Program {
	typed := *p
	typed.source, typed.result = p.source+" as "+t.String(), t
	typed.tree = scalar.Call{Fn: "as " + t.String(), Args: []scalar.Node{p.tree}}
	// The new program has no variant for the legacy rules. It also must not use the two faster ways
	// to evaluate p, which would skip the conversion: returning a JSON member that p only copies
	// (member), and the fast path (code).
	typed.member, typed.legacy, typed.sameAsLegacy = -1, nil, true
	typed.code, typed.number = nil, 0
	typed.general = func(f *Frame) (row.Value, error) {
		v, err := p.Eval(f)
		if err != nil {
			return v, err
		}
		if v, err = convertKey(v, t); err != nil {
			return v, fmt.Errorf("%s: %w", typed.source, err)
		}
		return v, nil
	}
	return &typed
}

// convertKey converts v to t. A string is parsed: as a bool if t is that, and otherwise as a
// decimal, which is then converted to t.
func convertKey(v row.Value, t row.Type) (_ row.Value, err error) {
	switch {
	case v.Kind() == row.IsString && t == row.Bool:
		return row.ParseText(v.Text(), t)
	case v.Kind() == row.IsString:
		if v, err = v.As(row.Decimal); err != nil {
			return v, err
		}
	}
	return v.As(t)
}
