package syntax

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
)

// The names of calls that the checker turns into other calls.
const (
	// BetweenSymmetric has the arguments of BETWEEN.
	BetweenSymmetric = "BETWEEN SYMMETRIC"
	// CaseIn is a CASE with an operand in which a WHEN has several values. Each WHEN is a call of ROW.
	CaseIn = "CASE IN"
)

// clockWords are the functions that read the wall clock and need no parentheses.
var clockWords = wordSet("CURRENT_TIMESTAMP CURRENT_DATE LOCALTIMESTAMP")

// atClock reports whether one of clockWords comes next as a call without parentheses. Before ( the
// word is an ordinary call, and before a dot it qualifies a name. Before :: it is a field of a
// canonical text.
func (p *parser) atClock() bool {
	t := p.peek(0)
	return t.kind == wordToken && clockWords[t.key] && !slices.Contains([]string{"(", "::", "."}, p.peek(1).key)
}

// ReadsClock reports whether e or an argument of it, at any depth, calls a function that reads the
// wall clock, such as NOW(). UNIX_TIMESTAMP does so only without arguments.
func (e *Expr) ReadsClock() bool {
	isClock := e.Text == "NOW" || e.Text == "CURRENT_ROW_TIMESTAMP" || clockWords[e.Text] ||
		e.Text == "CURRENT_TIME" || e.Text == "LOCALTIME" || e.Text == "UNIX_TIMESTAMP" && len(e.Args) == 0
	return e.Kind == Call && isClock || slices.ContainsFunc(e.Args, (*Expr).ReadsClock)
}

// withLength applies the length of a type such as VARCHAR(n) to a cast. It cuts a longer value, and
// for CHAR and BINARY also pads a shorter one. typeName and length are the first and the third
// token of the type.
func (p *parser) withLength(cast *Expr, typeName, length token) *Expr {
	n, _ := strconv.Atoi(length.text) // the type has been checked
	if cast.Type.Kind == types.Bytes {
		return p.withByteLength(cast, n, typeName.key == "BINARY")
	}

	size := constant(length.pos, types.Int, strconv.Itoa(n))
	if typeName.key == "CHAR" {
		return p.call(cast.Pos, "RPAD", cast, size, constant(length.pos, types.String, " "))
	}
	return p.call(cast.Pos, "LEFT", cast, size)
}

// withByteLength cuts BYTES to n bytes. With pads, it fills a shorter value with zeros. It works on
// the hexadecimal text, which has two digits for each byte.
func (p *parser) withByteLength(value *Expr, n int, pads bool) *Expr {
	at := value.Pos
	digits, size := p.call(at, "HEX", value), p.number(at, strconv.FormatInt(2*int64(n), 10))
	if pads {
		return p.call(at, "UNHEX", p.call(at, "RPAD", digits, size, constant(at, types.String, "0")))
	}
	return p.call(at, "UNHEX", p.call(at, "LEFT", digits, size))
}
