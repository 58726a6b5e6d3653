package expr

import (
	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
)

// WithNaNRule returns the comparison e under a rule of package implied, such as NaNGreatest. It
// returns e itself if rule is empty, or if e is no comparison of two values of type DOUBLE.
func WithNaNRule(rule string, e *Expr) *Expr {
	if rule == "" || e.Op != Call || Mirrored[e.Name] == "" || e.Args[0].Type.Kind != types.Double {
		return e
	}
	ruled := New(Call, implied.Ruled(rule, e.Name), e.Type, e.Args...)
	ruled.Pos = e.Pos
	return ruled
}

// Operator returns the name of the call e without its rule for NaN, or "" if e is no call.
func (e *Expr) Operator() string {
	if e.Op != Call {
		return ""
	}
	_, operator := implied.Rule(e.Name)
	return operator
}

// HasNaNRule reports whether e itself is one of the rules for NaN in package implied.
func HasNaNRule(e *Expr) bool {
	return e.Op == Call && e.Operator() != e.Name || e.Calls(implied.NaNAsNull)
}
