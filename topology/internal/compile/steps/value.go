package steps

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/expression"
)

// An edit should count only if it changes what an argument means. So a Value has a tree beside its
// text, and two values with equal trees and types are the same: a+b and (a + b), or the durations
// 60s and 1m.

// Value is a scalar of a pipeline file: an expression, a formula, a duration or a plain text.
type Value struct {
	// Name is the key of an entry in a map.
	Name string `json:"name,omitempty"`
	// Text is the spelling, for messages and for the descriptions of state that quote it.
	Text string `json:"text,omitempty"`
	// Tree is zero for a plain text that is not a duration.
	Tree Tree `json:"tree,omitzero"`
	// Type is the type in which the result is stored. It is empty for a key and for the copy of a field.
	Type string `json:"type,omitempty"`
	// Decimal is true if the expression uses decimals. It is recorded because the string "1.50" and
	// the decimal 1.50 are different keys.
	Decimal bool `json:"decimal,omitempty"`
}

// Given reports false for the zero value.
func (v Value) Given() bool { return v.Name != "" || v.Text != "" }

// Same reports whether two values have one name, and mean the same over the same input.
func (v Value) Same(w Value) bool { return v.Name == w.Name && v.Means(w) }

// Means reports whether two values give the same results, whatever their names. It assumes that
// both read the same input. Equal texts therefore always count as equal, because their types could
// differ only if the inputs did.
func (v Value) Means(w Value) bool {
	return v.Text == w.Text || v.Tree.Known() && v.Tree.Equal(w.Tree) && v.Type == w.Type && v.Decimal == w.Decimal
}

// Typed returns v.Tree wrapped in a node that names v.Type and v.Decimal, so that a comparison of
// such trees compares all three fields. A plain text becomes a constant.
func (v Value) Typed() Tree {
	switch {
	case !v.Tree.Known():
		return node(Const, "text:"+v.Text)
	case v.Type == "" && !v.Decimal:
		return v.Tree
	}
	return node(Call, fmt.Sprintf("stored as %s, decimal: %t", v.Type, v.Decimal), v.Tree)
}

// SQLType returns the type of t, which is zero outside of sql("...").
func (t Tree) SQLType() types.Type {
	// t.Type is text. It is parsed as the type of a made-up field.
	if e := expression.TypedSQL("field::" + t.Type); e != nil {
		return e.Type
	}
	return types.Type{}
}

// Parse returns the value of an expression whose input is unknown. The expression is not compiled,
// so the general interpreter may run it. Parse and ParseFormula therefore set the parameter opaque
// of treeOfScalar, which keeps value.total distinct from total.
func Parse(text string) Value {
	return Value{Text: text, Tree: treeOfScalar(expression.Parse(text), true)}
}

// ParseFormula returns the value of a text that may call aggregate functions, and whose input is
// unknown.
func ParseFormula(text string) Value {
	return Value{Text: text, Tree: storable(treeOfScalar(expression.ParseFormula(text), true))}
}

// Plain returns the value of a text that is no expression. Equal durations get equal trees.
func Plain(text string) Value {
	d, err := duration.Parse(text)
	if err != nil {
		return Value{Text: text}
	}
	return Value{Text: text, Tree: node(Const, "duration:"+d.String())}
}

// SQL checks an expression of the form sql("..."), in which each field states its type. It returns
// nil for any other text.
func SQL(text string) *expr.Expr {
	inner, isSQL := expression.SQLText(text)
	if !isSQL {
		return nil
	}
	return expression.TypedSQL(inner)
}
