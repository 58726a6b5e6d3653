package sqleval

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// printfPiece matches plain text, a specifier of Java's Formatter, or a % that starts no known one.
var printfPiece = regexp.MustCompile(`[^%]+|%[%n]|%(?:([1-9]\d?)\$)?([-+0,]*)(\d{0,4})(?:\.(\d\d?))?([sdxXf])|%`)

// specifier is a piece of the format of PRINTF. If verb is 0, it stands for text.
type specifier struct {
	text, flags string
	verb        byte
	// argument is the index of the value among the arguments of PRINTF, where the format has index
	// 0. precision is -1 if there is none.
	argument, width, precision int
}

// parseFormat splits a format into its pieces. The groups 1 to 5 of printfPiece are the argument's
// index, the flags, the width, the precision and the verb: 2, +, 10, 3 and f in %2$+10.3f. A
// specifier without an index takes the next argument.
func parseFormat(format string) ([]specifier, error) {
	var pieces []specifier
	next := 1
	for _, m := range printfPiece.FindAllStringSubmatch(format, -1) {
		switch {
		case m[0] == "%":
			return nil, errors.New("PRINTF takes %s, %d, %x, %X, %f, %n and %%, with the flags -+0, as in %,10.2f")
		case m[5] == "":
			pieces = append(pieces, specifier{text: strings.NewReplacer("%%", "%", "%n", "\n").Replace(m[0])})
			continue
		}

		pieces = append(pieces, specifier{
			argument: numberOr(m[1], next), flags: m[2],
			width: numberOr(m[3], 0), precision: numberOr(m[4], -1), verb: m[5][0],
		})
		if m[1] == "" {
			next++
		}
	}
	return pieces, nil
}

func numberOr(digits string, otherwise int) int {
	if n, err := strconv.Atoi(digits); err == nil {
		return n
	}
	return otherwise
}

// printf builds PRINTF, whose first argument is the format as a literal. The result is null if a
// specifier has no argument, or one of the wrong type.
func printf(e *expr.Expr, args []Eval) (Eval, error) {
	pieces, err := parseFormat(e.Args[0].Name)
	return call(args, false, func(v []row.Value) (row.Value, error) {
		var result []byte
		for _, s := range pieces {
			if s.argument >= len(v) || !s.takes(v[s.argument], e.Args[s.argument].Type) {
				return null, nil
			}

			text, err := s.write(v[s.argument], e.Args[s.argument].Type)
			if err != nil {
				return null, err
			}
			result = append(result, text...)
			if len(result) > function.MaxResult {
				return null, errTooLong
			}
		}
		return row.OfText(result), nil
	}), err
}

// takes reports whether s can write v. Any specifier can write null, and %s can write any value. %f
// needs a number that is not of an integer type, and %d, %x and %X need an integer.
func (s specifier) takes(v row.Value, t types.Type) bool {
	return s.verb == 0 || s.verb == 's' || v.IsNull() || t.IsNumber() && t.IsInteger() == (s.verb != 'f')
}

// write formats a value that the method takes has accepted. The code after the switch handles the
// verbs %x and %X.
func (s specifier) write(v row.Value, t types.Type) (string, error) {
	switch {
	case s.verb == 0:
		return s.text, nil
	case v.IsNull() && s.verb == 'X':
		return s.word([]byte("NULL")), nil
	case v.IsNull():
		return s.word([]byte("null")), nil
	case t.Kind == types.Boolean:
		return s.word(strconv.AppendBool(nil, v.Bool())), nil
	case s.verb == 's':
		text, err := format(v, t)
		return s.word(text.Text()), err
	case s.verb == 'd':
		return s.number(v.Int() < 0, strconv.FormatInt(v.Int(), 10)), nil
	case v.IsNamedFloat():
		name, err := v.AppendText(nil)
		if strings.Contains(s.flags, "+") && v.Float() > 0 {
			name = append([]byte("+"), name...)
		}
		return s.padded(string(name)), err
	case s.verb == 'f':
		if s.precision < 0 {
			s.precision = 6
		}
		rounded, err := function.Round(v, int64(s.precision), decimal.HalfUp)
		return s.number(less(v, zero), string(rounded.Text())), err
	}

	bits := uint64(v.Int())
	// A negative number is written in two's complement with the width of its type, as in Java: -1 is
	// ff for a TINYINT, and ffffffff for an INT.
	if v.Int()>>(t.Bits()-1) == -1 {
		bits &= math.MaxUint64 >> (64 - t.Bits())
	}
	return s.number(false, fmt.Sprintf("%"+string(s.verb), bits)), nil
}

// word cuts a text to as many characters as the precision, and pads it to the width.
func (s specifier) word(text []byte) string {
	if s.precision >= 0 {
		text, _ = cut(text, int64(s.precision))
	}
	return s.padded(string(text))
}

// number applies the flags and the width to the digits of a number.
func (s specifier) number(negative bool, digits string) string {
	sign := ""
	if negative {
		sign = "-"
	} else if strings.Contains(s.flags, "+") {
		sign = "+"
	}

	digits = strings.TrimPrefix(digits, "-")
	if strings.Contains(s.flags, ",") {
		whole, _, _ := strings.Cut(digits, ".")
		for at := len(whole) - 3; at > 0; at -= 3 {
			digits = digits[:at] + "," + digits[at:]
		}
	}
	if strings.Contains(s.flags, "0") {
		digits = strings.Repeat("0", max(s.width-len(sign)-len(digits), 0)) + digits
	}
	return s.padded(sign + digits)
}

func (s specifier) padded(text string) string {
	if strings.Contains(s.flags, "-") {
		return fmt.Sprintf("%-*s", s.width, text)
	}
	return fmt.Sprintf("%*s", s.width, text)
}
