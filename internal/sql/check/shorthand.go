package check

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// localClocks has the types of the functions that read the wall clock in the session's zone.
var localClocks = map[string]types.Type{
	"CURRENT_DATE": types.Of(types.Date), "LOCALTIMESTAMP": types.Of(types.Timestamp),
	"CURRENT_TIME": {Kind: types.Time}, "LOCALTIME": {Kind: types.Time},
}

// shorthand checks a call that stands for other calls. It returns nil for any other call.
func (b *binder) shorthand(names resolver, e *syntax.Expr) *Expr {
	switch e.Text {
	case syntax.BetweenSymmetric:
		x, one, other := b.bind(names, e.Args[0]), b.bind(names, e.Args[1]), b.bind(names, e.Args[2])
		return b.apply(e.Pos, "OR", b.apply(e.Pos, "BETWEEN", x, one, other), b.apply(e.Pos, "BETWEEN", x, other, one))
	case syntax.CaseIn:
		return b.caseIn(names, e)
	case "OVERLAPS":
		return b.overlaps(names, e)
	case "POSITION":
		if len(e.Args) == 3 {
			locate := *e
			locate.Text = "LOCATE"
			return b.bind(names, &locate)
		}
	case "UNIX_TIMESTAMP":
		if len(e.Args) == 0 {
			return b.apply(e.Pos, "EXTRACT", stringLiteral("EPOCH"), b.apply(e.Pos, "NOW"))
		}
	case "CURRENT_DATE", "LOCALTIMESTAMP", "CURRENT_TIME", "LOCALTIME":
		if len(e.Args) > 0 {
			return b.fail(e.Pos, "%s takes no argument", e.Text)
		}
		return b.zone.cast(b.apply(e.Pos, "NOW"), localClocks[e.Text])
	}
	return nil
}

// caseIn turns each WHEN of a syntax.CaseIn into a test with IN.
func (b *binder) caseIn(names resolver, e *syntax.Expr) *Expr {
	operand, rest := b.bind(names, e.Args[0]), e.Args[1:]
	var args []*Expr
	for ; len(rest) > 1 && !b.exhausted(); rest = rest[2:] {
		at, values := rest[0].Pos, []*Expr{operand}
		for _, value := range rest[0].Args {
			values = append(values, b.bind(names, value))
		}
		args = append(args, b.place(at, b.apply(at, "IN", values...)), b.bind(names, rest[1]))
	}
	return b.apply(e.Pos, "CASE", append(args, b.bind(names, rest[0]))...)
}

// overlaps compares two periods. Each has a start, and an end or a length. Its ends may be swapped.
func (b *binder) overlaps(names resolver, e *syntax.Expr) *Expr {
	var args []*Expr
	for _, arg := range e.Args {
		args = append(args, b.bind(names, arg))
	}
	if checked := b.apply(e.Pos, e.Text, args...); checked.has(hasError) {
		return checked
	}

	var starts, ends []*Expr
	for period := range slices.Chunk(args, 2) {
		from, to := period[0], period[1]
		if to.Type.IsInterval() {
			to = b.apply(e.Pos, "+", from, to)
		}
		ascends := b.apply(e.Pos, "<=", from, to)
		starts = append(starts, b.apply(e.Pos, "CASE", ascends, from, to))
		ends = append(ends, b.apply(e.Pos, "CASE", ascends, to, from))
	}
	return b.apply(e.Pos, "AND", b.apply(e.Pos, ">=", ends[0], starts[1]), b.apply(e.Pos, ">=", ends[1], starts[0]))
}
