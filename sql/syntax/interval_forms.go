package syntax

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
)

// unitAt returns the unit that the token p.peek(ahead) names. Its Size is 0 if the token is no
// unit, or one below a millisecond.
func (p *parser) unitAt(ahead int) types.Unit {
	unit, _ := types.UnitOf(types.UnitName(p.peek(ahead).key))
	return unit
}

// atCountedInterval reports whether an interval comes next whose count is not a literal: INTERVAL n
// DAY, INTERVAL t.n DAY or INTERVAL (n + 1) DAY. INTERVAL is not reserved, so it may also name a
// column or a function of the script.
func (p *parser) atCountedInterval() bool {
	switch next := p.peek(1); {
	case !p.is("INTERVAL"):
		return false
	case next.key == "(":
		return p.functions["INTERVAL"] == nil
	case next.kind != wordToken, reserved[next.key]:
		return false
	// These keywords are not reserved and can follow a column, as in FLOOR(interval TO DAY).
	case slices.Contains([]string{"TO", "ILIKE", "ESCAPE", "PLACING", "VALUE", "QUALIFY", "WINDOW"}, next.key):
		return false
	}
	return p.unitAt(2).Size > 0 || p.peek(2).key == "."
}

// countedInterval reads INTERVAL n DAY, and returns n * INTERVAL '1' DAY.
func (p *parser) countedInterval() *Expr {
	at := p.next().pos
	var count *Expr
	if p.accept("(") {
		count = p.expr()
		p.expect(")")
	} else {
		count = p.columnReference()
	}

	unit := p.unitAt(0)
	if unit.Size == 0 {
		p.expected("a unit such as DAY")
	}
	p.next()
	return p.call(at, "*", count, constant(at, unit.Kind, strconv.FormatInt(unit.Size, 10)))
}

// afterDistance resolves an ambiguity in (a - b) DAY, where DAY may be a unit or the alias of the
// column. It is a unit only if one of these tokens comes next.
var afterDistance = wordSet("AS TO BETWEEN ( ) < <= = <> >= >")

// distance reads the units that follow a difference of two times, as in (later - earlier) DAY TO
// SECOND, where e is the expression in parentheses. It returns the equivalent
// TIMESTAMPDIFF(unit, earlier, later) * INTERVAL '1' unit, where unit is MILLISECOND or MONTH. If e
// is not a subtraction or no unit follows, it returns e.
func (p *parser) distance(e *Expr) *Expr {
	if !IsCallOf(e, "-") || len(e.Args) != 2 || p.unitAt(0).Size == 0 || !afterDistance[p.peek(1).key] {
		return e
	}

	kind, unit := p.intervalType().Kind, "MILLISECOND"
	if kind == types.Months {
		unit = "MONTH"
	}
	count := p.call(e.Pos, "TIMESTAMPDIFF", constant(e.Pos, types.String, unit), e.Args[1], e.Args[0])
	return p.call(e.Pos, "*", count, constant(e.Pos, kind, "1"))
}
