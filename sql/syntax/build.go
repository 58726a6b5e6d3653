package syntax

import "github.com/weirstream/weir/internal/facts/types"

// ColumnAt returns table.name, with both names quoted.
func ColumnAt(at Pos, table, name string) *Expr {
	exact := func(text string) Name { return Name{Pos: at, Text: text, Quoted: true} }
	return &Expr{Kind: Column, Pos: at, Table: exact(table), Name: exact(name)}
}

// LiteralAt returns a literal.
func LiteralAt(at Pos, kind types.Kind, text string) *Expr {
	return &Expr{Kind: Literal, Pos: at, Type: types.Of(kind), Text: text}
}

// CallAt returns the call of a function or an operator.
func CallAt(at Pos, name string, args ...*Expr) *Expr {
	return &Expr{Kind: Call, Pos: at, Text: name, Args: args}
}

// AllOf returns the AND of conditions, or nil if there are none.
func AllOf(conditions []*Expr) (all *Expr) {
	for _, e := range conditions {
		if all != nil {
			e = CallAt(e.Pos, "AND", all, e)
		}
		all = e
	}
	return all
}

// SplitAnd returns the operands of a chain of AND. (a, b) = (1, 2) is such a chain. e may be nil.
func SplitAnd(e *Expr) []*Expr {
	switch {
	case e == nil:
		return nil
	case e.Kind == Call && e.Text == "AND":
		return append(SplitAnd(e.Args[0]), SplitAnd(e.Args[1])...)
	case IsCallOf(e, "=") && IsList(e.Args[0]) && IsList(e.Args[1]) && len(e.Args[0].Args) == len(e.Args[1].Args):
		var all []*Expr
		for i, field := range e.Args[0].Args {
			all = append(all, SplitAnd(CallAt(e.Pos, "=", field, e.Args[1].Args[i]))...)
		}
		return all
	}
	return []*Expr{e}
}
