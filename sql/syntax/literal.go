package syntax

import (
	"cmp"
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/timetext"
)

func constant(at Pos, kind types.Kind, text string) *Expr {
	return &Expr{Kind: Literal, Pos: at, Type: types.Of(kind), Text: text}
}

// literal reads a literal, and returns nil if none comes next. Some literals, such as DATE '...',
// become a cast or a call.
func (p *parser) literal() *Expr {
	switch t := p.peek(0); {
	case t.kind == stringToken:
		return constant(t.pos, types.String, p.text())
	case t.kind == numberToken:
		return p.number(t.pos, p.next().text)
	case p.accept("NULL"):
		return constant(t.pos, types.Null, t.key)
	case p.accept("TRUE", "FALSE"):
		return constant(t.pos, types.Boolean, t.key)
	case p.atCountedInterval(): // the count is not a literal, as in INTERVAL n DAY
		return p.countedInterval()
	case p.atSignedInterval():
		return p.interval(p.next().pos)
	// The remaining forms are a word and then a string or a number. Without those, a word such as
	// DATE is a name.
	case p.peek(1).kind != stringToken && p.peek(1).kind != numberToken:
	case p.accept("INTERVAL"):
		return p.interval(t.pos)
	case p.accept("DATE", "TIMESTAMP"):
		return p.time(t)
	case p.accept("TIME"):
		return p.timeOfDay(t.pos)
	// X'00FF' has no space before its quote.
	case p.peek(1).pos == t.pos+1 && p.peek(1).kind == stringToken && p.accept("X"):
		return p.bytes(t.pos)
	default:
		p.refuse(unsupportedTypes)
	}
	return nil
}

// number returns the literal for a number. With an exponent it is a DOUBLE. Otherwise it is an INT
// or a BIGINT if it is whole and fits, and else a DECIMAL. Its Text is the same for all spellings
// with the same type, such as 007 and 7.
func (p *parser) number(at Pos, text string) *Expr {
	if strings.ContainsAny(text, "eE") {
		f, err := strconv.ParseFloat(text, 64)
		if err != nil {
			p.fail(at, "the number is too large for a DOUBLE")
		}
		return constant(at, types.Double, strconv.FormatFloat(f, 'E', -1, 64))
	}
	if n, err := strconv.ParseInt(strings.TrimSuffix(text, "."), 10, 64); err == nil {
		if n == int64(int32(n)) {
			return constant(at, types.Int, strconv.FormatInt(n, 10))
		}
		return constant(at, types.BigInt, strconv.FormatInt(n, 10))
	}
	whole, fraction, _ := strings.Cut(strings.TrimLeft(text, "-0"), ".")
	precision := max(len(whole), 1) + len(fraction)
	if precision > types.MaxPrecision {
		p.fail(at, "the number has more than %d digits; add E0 to make it a DOUBLE", types.MaxPrecision)
	}
	digits := strings.TrimSuffix(cmp.Or(whole, "0")+"."+fraction, ".")
	if text[0] == '-' {
		digits = "-" + digits
	}
	return &Expr{Kind: Literal, Pos: at, Type: types.DecimalOf(precision, len(fraction)), Text: digits}
}

// time reads the string of DATE '...' or TIMESTAMP '...', and returns a cast of it to that type.
func (p *parser) time(keyword token) *Expr {
	text := constant(p.pos(), types.String, p.text())
	if _, _, ok := timetext.Parse(text.Text); !ok {
		p.fail(text.Pos, "the string is not a %s, expected '2026-01-31' or '2026-01-31 08:00:00'", keyword.key)
	}
	to := types.Of(types.Date)
	if keyword.key == "TIMESTAMP" {
		_, fraction, _ := strings.Cut(text.Text, ".")
		digits := len(fraction) - len(strings.TrimLeft(fraction, "0123456789"))
		to = p.digits.Timestamp(types.Timestamp, min(digits, 9))
	}
	return &Expr{Kind: Cast, Pos: keyword.pos, Text: "CAST", Type: to, Args: []*Expr{text}}
}

// timeOfDay reads the string of TIME '...', and returns a cast of it to TIME.
func (p *parser) timeOfDay(at Pos) *Expr {
	text := constant(p.pos(), types.String, p.text())
	if _, ok := timetext.ParseTimeOfDay(text.Text); !ok {
		p.fail(text.Pos, "the string is not a TIME, expected '08:00:00' or '08:00:00.250'")
	}

	_, fraction, _ := strings.Cut(text.Text, ".")
	to := types.Type{Kind: types.Time, Precision: min(len(fraction), 3)}
	return &Expr{Kind: Cast, Pos: at, Text: "CAST", Type: to, Args: []*Expr{text}}
}

// bytes reads the string of a literal such as X'00FF', and returns a call of UNHEX with it.
func (p *parser) bytes(at Pos) *Expr {
	digits := constant(p.pos(), types.String, strings.ToUpper(p.text()))
	if _, err := hex.DecodeString(digits.Text); err != nil {
		p.fail(digits.Pos, "expected two hexadecimal digits for each byte, as in X'00FF'")
	}
	return p.call(at, "UNHEX", digits)
}
