package syntax

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/sql/types"
)

// unitAt returns the unit that a token names. Its Size is 0 unless an interval can count it.
func (p *parser) unitAt(ahead int) types.Unit {
	unit, _ := types.UnitOf(types.UnitName(p.peek(ahead).key))
	return unit
}

// atCountedInterval tells INTERVAL n DAY from the uses of a column or a function called interval.
func (p *parser) atCountedInterval() bool {
	switch next := p.peek(1); {
	case !p.is("INTERVAL"):
		return false
	case next.key == "(":
		return p.functions["INTERVAL"] == nil
	case next.kind != wordToken, reserved[next.key]:
		return false
	case slices.Contains([]string{"TO", "ILIKE", "ESCAPE", "PLACING", "VALUE", "QUALIFY", "WINDOW"}, next.key):
		return false
	}
	return p.unitAt(2).Size > 0 || p.peek(2).key == "."
}

// countedInterval returns INTERVAL n DAY as a product.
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

// afterDistance has the tokens that show a unit before them not to be an alias.
var afterDistance = wordSet("AS TO BETWEEN ( ) < <= = <> >= >")

// distance reads the units of (later - earlier) DAY TO SECOND. Without them, it returns e.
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
