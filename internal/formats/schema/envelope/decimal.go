package envelope

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// configuredConverter returns the converter of the decimals that o names, or nil if it names none.
// o.Declared gives only the paths of decimals, and o.Decimals also their scales, so o.Decimals wins
// if both have a path.
func configuredConverter(o Options) (*converter, error) {
	root := &converter{fields: map[string]*converter{}}
	for _, path := range o.Declared {
		leaf := &converter{kind: convertUnscaled, lenient: slices.Contains(o.Lenient, path)}
		if o.Ambiguous != nil {
			leaf.ambiguous = func() { o.Ambiguous(path) }
		}
		root.put(path, leaf)
	}
	for _, path := range slices.Sorted(maps.Keys(o.Decimals)) {
		scale := o.Decimals[path]
		if scale < -logical.MaxDigits || scale > logical.MaxDigits {
			return nil, fmt.Errorf("the scale of %s is %d, but a decimal has at most %d digits on each side of the point",
				path, scale, logical.MaxDigits)
		}
		root.put(path, &converter{kind: convertDecimal, scale: scale, lenient: slices.Contains(o.Lenient, path)})
	}
	if len(root.fields) == 0 {
		return nil, nil
	}
	return root, nil
}

// put sets the converter of a field. The path a.b may name the member b of a, or a column whose
// name has a dot, so put registers both.
func (c *converter) put(path string, leaf *converter) {
	c.fields[path] = leaf
	if name, rest, nested := strings.Cut(path, "."); nested {
		if c.fields[name] == nil {
			c.fields[name] = &converter{fields: map[string]*converter{}, guessed: true}
		}
		// If name is itself configured as a decimal, it has no members.
		if c.fields[name].kind == convertStruct {
			c.fields[name].put(rest, leaf)
		}
	}
}

// appendDecimal appends a decimal as a number. Connect writes a number if decimal.format is
// NUMERIC, and base64 otherwise. Debezium may also write an object of scale and value, or the text
// of a number.
//
// Base64 can be read only if the scale is known. Without one, a string that is base64 and not all
// digits is an error. Digits that are also base64, such as "1234", are read as text and reported to
// c.ambiguous.
func (c *converter) appendDecimal(dst, value []byte) ([]byte, error) {
	switch {
	case value[0] == '{':
		return AppendVariableScale(dst, value)
	case value[0] == '"' && c.kind == convertDecimal:
		return appendBase64(dst, value, c.scale)
	case value[0] == '"' && !isDigits(value[1:len(value)-1]) && isBase64(value):
		return dst, fmt.Errorf("%s may be a decimal in base64, whose scale the record does not tell: give the scale "+
			"under decimals; in SQL, declare the scale that the column has in the database, and set "+
			"'weir.encoding.decimal' = 'precise'", logical.Show(value))
	case value[0] == '"' && c.ambiguous != nil && isBase64(value):
		c.ambiguous()
	}
	scale, err := logical.Scale(value)
	if err != nil {
		return dst, fmt.Errorf("%w; to read such values, declare the column as a string", err)
	}
	var buf [logical.MaxUnscaledBytes]byte
	// The result keeps all digits of the value, and is padded with zeros up to c.scale.
	unscaled, err := logical.ParseDecimal(buf[:0], value, 0, max(scale, c.scale))
	if err != nil {
		return dst, err
	}
	return logical.AppendDecimal(dst, unscaled, max(scale, c.scale))
}

// plainNumber is a fast path of appendDecimal. If value is a number such as 12.50 or the string
// "12.50", and no scale is configured, it returns the number as a view into value. It returns nil
// for anything else, such as a sign, an exponent or a leading zero.
func (c *converter) plainNumber(value []byte) []byte {
	isString := value[0] == '"'
	if isString {
		value = value[1 : len(value)-1]
	}

	whole, fraction, hasPoint := bytes.Cut(value, []byte("."))
	switch {
	case c.kind != convertUnscaled, !isDigits(whole), len(whole) > 1 && whole[0] == '0':
	case hasPoint && isDigits(fraction), !hasPoint && !isString: // a string of digits may be base64
		return value
	}
	return nil
}

// isDigits reports whether text consists of 1 to logical.MaxDigits digits.
func isDigits(text []byte) bool {
	isOther := func(b byte) bool { return b-'0' > 9 }
	return len(text) > 0 && len(text) <= logical.MaxDigits && !slices.ContainsFunc(text, isOther)
}

// appendDecimalOrCopy is appendDecimal for a field of Options.Lenient. It copies an invalid value
// unchanged, so that the code that reads the field later can reject it. Base64 that cannot be
// converted stays an error, because it shows that a setting such as the scale is missing.
func (c *converter) appendDecimalOrCopy(dst, value []byte) ([]byte, error) {
	converted, err := c.appendDecimal(dst, value)
	if err == nil || value[0] == '"' && isBase64(value) {
		return converted, err
	}
	return append(dst, value...), nil
}

// isBase64 reports whether a JSON string is base64 of at least one byte.
func isBase64(value []byte) bool {
	// The usual text of a decimal has a point, and is told apart without the cost of an error.
	if bytes.IndexByte(value, '.') >= 0 {
		return false
	}
	var buf [logical.MaxUnscaledBytes]byte
	unscaled, err := logical.ParseBytes(buf[:0], value)
	return err == nil && len(unscaled) > 0
}

func appendBase64(dst, value []byte, scale int) ([]byte, error) {
	var buf [logical.MaxUnscaledBytes]byte
	unscaled, err := logical.ParseBytes(buf[:0], value)
	if err != nil || len(unscaled) == 0 {
		return dst, fmt.Errorf("%w; for another mode, remove decimals and encoding.decimal",
			logical.Mismatch("a decimal in base64, as decimal.handling.mode=precise writes it", value))
	}
	return logical.AppendDecimal(dst, unscaled, scale)
}

// AppendVariableScale converts Debezium's form of a decimal column that has no declared scale.
func AppendVariableScale(dst, value []byte) ([]byte, error) {
	var members [2][]byte
	if err := lazyjson.Fields(value, []string{"scale", "value"}, members[:]); err != nil {
		return dst, err
	}
	scale, err := logical.ParseInt(members[0], 32)
	if err != nil {
		return dst, fmt.Errorf("the scale of the decimal: %w", err)
	}
	return appendBase64(dst, members[1], int(scale))
}
