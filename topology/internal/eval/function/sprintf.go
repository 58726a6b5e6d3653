package function

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// This file implements the function sprintf of expressions, with a formatter of its own. Go's fmt
// would print Go's types for a wrong argument, and round money as a float.

// template is a compiled format of sprintf: conversions, each after its literal text, and a tail.
type template struct {
	conversions []conversion
	tail        string
}

// conversion is one directive such as %05d. before is the literal text that precedes it.
type conversion struct {
	before, flags string
	// precision is -1 if the conversion has none.
	width, precision int
	verb             byte
}

// conversionSyntax captures the flags, the width, the precision, the verb after a precision, and
// the verb without one.
var conversionSyntax = regexp.MustCompile(`^%([-+0]*)(\d{0,3})(?:\.(\d{1,2})([sf])|([sdfxX]))`)

// compileTemplate splits a format into its conversions. t.tail collects literal text, including the
// % of each %%, until the next conversion takes it.
func compileTemplate(format string) (*template, error) {
	t := new(template)
	for {
		at := strings.IndexByte(format, '%')
		if at < 0 {
			t.tail += format
			return t, nil
		}
		t.tail, format = t.tail+format[:at], format[at:]
		if strings.HasPrefix(format, "%%") {
			t.tail, format = t.tail+"%", format[2:]
			continue
		}
		m := conversionSyntax.FindStringSubmatch(format)
		if m == nil {
			return nil, fmt.Errorf("%s does not start with a conversion, expected one such as %%s, %%05d, %%.2f, "+
				"%%x or %%%%", quote([]byte(format)))
		}
		c := conversion{before: t.tail, flags: m[1], precision: -1, verb: (m[4] + m[5])[0]}
		c.width, _ = strconv.Atoi(m[2]) // a missing width gives 0
		if m[3] != "" {
			c.precision, _ = strconv.Atoi(m[3])
		}
		t.conversions, t.tail, format = append(t.conversions, c), "", format[len(m[0]):]
	}
}

// checkTemplate makes sure that there is one value for each conversion. It runs when the expression
// is compiled, but can then check only a constant format. So sprintf also calls it at each
// evaluation.
func checkTemplate(args []Arg) error {
	if t, known := args[0].prepared.(*template); known && len(t.conversions) != len(args)-1 {
		return inArgument(0, fmt.Errorf("the number of conversions is %d, and the number of values is %d",
			len(t.conversions), len(args)-1))
	}
	return nil
}

// sprintf implements sprintf(format, value...).
func sprintf(args []Arg) (row.Value, error) {
	if err := checkTemplate(args); err != nil {
		return row.Value{}, err
	}
	t := args[0].prepared.(*template)
	var out []byte
	for i, c := range t.conversions {
		text, err := c.convert(args[i+1].Value)
		if err != nil {
			return row.Value{}, inArgument(i+1, err)
		}
		out = c.appendPadded(append(out, c.before...), text)
		if len(out) > MaxResult {
			return row.Value{}, errTooLarge
		}
	}
	return row.OfText(append(out, t.tail...)), nil
}

// convert returns the text of v without padding. %f rounds half up, to six places by default. %d,
// %x and %X refuse a number with a fraction.
func (c *conversion) convert(v row.Value) ([]byte, error) {
	if c.verb == 's' {
		return c.text(v)
	}
	if !v.IsNumber() {
		return nil, wrongType(TypeOf(v), "a number for %"+string(c.verb))
	}
	if c.verb == 'f' {
		places := int64(c.precision)
		if places < 0 {
			places = 6
		}
		v, err := Round(v, places, decimal.HalfUp)
		return v.Text(), err
	}
	v, err := v.As(row.Decimal)
	if err != nil {
		return nil, err
	}
	n, _ := new(big.Rat).SetString(string(v.Text())) // a decimal is a valid fraction
	if !n.IsInt() {
		return nil, errors.New("the number has a fraction, want a whole number; %.0f rounds it")
	}
	return fmt.Appendf(nil, "%"+string(c.verb), n.Num()), nil
}

// text returns v as %s prints it. A precision cuts the text to that many code points.
func (c *conversion) text(v row.Value) (text []byte, err error) {
	switch {
	case v.Kind() == row.IsString:
		text = v.Text()
	case v.IsNumber():
		text = v.AppendPlain(nil)
	default:
		text, err = appendCompact(nil, v)
	}
	if c.precision >= 0 {
		text = fmt.Appendf(nil, "%.*s", c.precision, text)
	}
	return text, err
}

// appendPadded appends text, padded to the width in code points. The flag - pads on the right, 0
// pads with zeros after the sign, and + gives a sign also to a number that is not negative.
func (c *conversion) appendPadded(dst, text []byte) []byte {
	sign, isNumber := "", c.verb != 's'
	if isNumber && text[0] == '-' {
		sign, text = "-", text[1:]
	} else if isNumber && strings.Contains(c.flags, "+") {
		sign = "+"
	}
	pad := func(with string) []byte {
		return bytes.Repeat([]byte(with), max(c.width-len(sign)-utf8.RuneCount(text), 0))
	}
	switch {
	case strings.Contains(c.flags, "-"):
		return append(append(append(dst, sign...), text...), pad(" ")...)
	case strings.Contains(c.flags, "0"):
		return append(append(append(dst, sign...), pad("0")...), text...)
	}
	return append(append(append(dst, pad(" ")...), sign...), text...)
}

// Round returns x as a decimal with the given places. A float is first converted to the shortest
// decimal that identifies it. So 2.675 is exactly halfway between 2.67 and 2.68, although the float
// itself is slightly smaller.
func Round(x row.Value, places int64, mode decimal.Rounding) (row.Value, error) {
	d, err := x.As(row.Decimal)
	// A tiny float can need more fractional digits than a decimal holds. Round it to that many
	// first.
	if err != nil && x.Kind() == row.IsFloat && x.Float() > -1 && x.Float() < 1 {
		d, err = row.OfText(strconv.AppendFloat(nil, x.Float(), 'f', decimal.MaxScale, 64)).As(row.Decimal)
	}
	if err != nil {
		return d, err
	}
	digits, err := decimal.Round(d.Text(), places, mode)
	return row.OfDecimal(digits), err
}
