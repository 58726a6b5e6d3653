package syntax

import (
	"math"
	"math/big"
	"regexp"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
)

var (
	// intervalText captures the sign, the numbers and an optional unit, as in '-5 minutes'.
	intervalText   = regexp.MustCompile(`^\s*([-+]?)((?:\d{1,19}[-: ]){0,3}\d{1,19}(?:\.\d{1,9})?)\s*([A-Za-z]*)\s*$`)
	fieldSeparator = regexp.MustCompile(`[-: ]`)
	// intervalFields are the sequences from which a range such as DAY TO SECOND takes its units.
	intervalFields = [][]string{{"YEAR", "MONTH"}, {"DAY", "HOUR", "MINUTE", "SECOND"}}
)

func (p *parser) atSignedInterval() bool {
	return (p.is("INTERVAL -") || p.is("INTERVAL +")) && p.peek(2).kind == stringToken
}

// interval reads '5' MINUTE, -'5' MINUTE, '5 minutes' or '1:30' HOUR TO MINUTE. It returns a
// literal that counts milliseconds or months.
func (p *parser) interval(at Pos) *Expr {
	const expected = "an INTERVAL takes one number for each unit, " +
		"such as INTERVAL '90' MINUTE or INTERVAL '1:30' HOUR TO MINUTE"
	negated := p.is("-")
	p.accept("-", "+")

	m := intervalText.FindStringSubmatch(p.next().text)
	if m == nil {
		p.fail(at, expected)
		return &Expr{}
	}
	sign, numbers, units := m[1], fieldSeparator.Split(m[2], -1), m[3:]
	// If the string has no unit, the units follow it.
	if units[0] == "" {
		units = p.intervalUnits()
	}
	if len(numbers) != len(units) {
		p.fail(at, expected)
		return &Expr{}
	}
	var kind types.Kind
	total := new(big.Rat)
	for i, name := range units {
		unit, known := types.UnitOf(types.UnitName(name))
		if !known {
			p.fail(at, "the INTERVAL has no valid unit, expected %s", types.UnitNames)
		}
		n, _ := new(big.Rat).SetString(sign + numbers[i]) // intervalText matches only numbers
		// unit.Size is a whole number of milliseconds or months, which cannot express MICROSECOND
		// or NANOSECOND. Those have Digits instead, 6 or 9, and their number is converted to
		// milliseconds here.
		if unit.Digits > 0 {
			n.Mul(n, big.NewRat(1000, int64(math.Pow10(unit.Digits))))
			unit = types.Unit{Kind: types.Millis, Size: 1}
		}
		kind, total = unit.Kind, total.Add(total, n.Mul(n, big.NewRat(unit.Size, 1)))
	}
	if negated {
		total.Neg(total)
	}
	if !total.IsInt() || !total.Num().IsInt64() {
		p.fail(at, "the INTERVAL must be a whole number of milliseconds or months that fits into 64 bits")
	}
	return constant(at, kind, total.Num().String())
}

// intervalType reads the units after INTERVAL in a type.
func (p *parser) intervalType() types.Type {
	at := p.pos()
	unit, _ := types.UnitOf(types.UnitName(p.intervalUnits()[0]))
	if unit.Size == 0 {
		p.fail(at, "expected a type such as INTERVAL DAY TO SECOND or INTERVAL YEAR TO MONTH")
	}
	return types.Of(unit.Kind)
}

// intervalUnits reads a unit or a range of units. For DAY TO MINUTE it returns DAY, HOUR and
// MINUTE.
func (p *parser) intervalUnits() []string {
	first := p.intervalUnit()
	for _, fields := range intervalFields {
		// TO makes a range only if a smaller unit follows it. In FLOOR(t + INTERVAL '8' HOUR TO
		// DAY), it belongs to FLOOR.
		from, to := slices.Index(fields, first), slices.Index(fields, p.peek(1).key)
		if from >= 0 && to > from && p.accept("TO") {
			p.intervalUnit()
			return fields[from : to+1]
		}
	}
	return []string{first}
}

// intervalUnit reads one unit. It ignores a precision, as in SECOND(3).
func (p *parser) intervalUnit() string {
	unit := p.next().key
	if p.accept("(") {
		p.integer("precision", 0, 9)
		p.expect(")")
	}
	return unit
}
