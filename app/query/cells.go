package query

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/numbertext"
)

// This file finds the numbers in CSV columns that are not written plainly, such as 1.234,5 or a
// column with N/A in some cells, and rewrites them for the job. A mark is a decimal point or comma,
// or a separator between thousands.

var (
	// placeholder matches what spreadsheets and exports write for a missing number.
	placeholder = regexp.MustCompile(`^(?i:#?n/a|n\.a\.|na|nan|null|none|[-–—]|\\\\N)$`)
	// amount matches a number with any marks, and with a currency, a percent sign or parentheses.
	amount = regexp.MustCompile(`^[-+(]?([A-Z]{3} |\p{Sc}\p{Zs}?)?-?(0?[.,]\d+|0|[1-9]\d{0,17}` +
		`([` + numbertext.Marks + `]\d{3})*([.,]\d+)?)(\p{Zs}?[\p{Sc}%]| [A-Z]{3})?\)?$`)
)

// isPlainNumber reports whether a cell is a number as JSON writes it, with at most 18 digits before
// the point. An exponent has a sign and one or two digits. Identifiers such as 007, 12e45 and long rows
// of digits thus stay strings.
func isPlainNumber(text []byte) bool {
	whole, rest := numbertext.CutDigits(bytes.TrimPrefix(text, []byte("-")))
	if len(whole) == 0 || len(whole) > 18 || len(whole) > 1 && whole[0] == '0' {
		return false
	}
	if len(rest) > 0 && rest[0] == '.' {
		var fraction []byte
		fraction, rest = numbertext.CutDigits(rest[1:])
		if len(fraction) == 0 {
			return false
		}
	}
	return len(rest) == 0 || isShortExponent(rest)
}

func isShortExponent(text []byte) bool {
	if len(text) < len("e+1") || len(text) > len("e+12") {
		return false
	}
	_, rest := numbertext.CutDigits(text[2:])
	return (text[0] == 'e' || text[0] == 'E') && (text[1] == '+' || text[1] == '-') && len(rest) == 0
}

// isPlaceholder and isAmount match a cell against their patterns, unless a cheaper test decides.
func isPlaceholder(text []byte) bool {
	return len(text) <= len("null") && !isPlainNumber(text) && placeholder.Match(text)
}

func isAmount(text []byte) bool {
	if isPlainNumber(text) {
		return !bytes.ContainsAny(text, "eE")
	}
	isForeign := func(c byte) bool { return c >= 'a' && c <= 'z' || c == ':' }
	return !slices.ContainsFunc(text, isForeign) && bytes.ContainsAny(text, "0123456789") && amount.Match(text)
}

// decimalMarks has the decimal mark of each element of cells.byMark: first the point, then the
// comma.
const decimalMarks = ".,"

// cells collects what the sampled cells of one CSV column look like. That tells whether the column
// is numeric although some cells are not plain numbers.
type cells struct {
	byMark [len(decimalMarks)]reading
	// filled counts the cells that are no placeholders, and amounts those that look like numbers.
	filled, amounts int
	// odd is the first filled cell that is no plain number, and missing is the first placeholder.
	odd, missing string
}

// reading describes the cells of a column under one decimal mark.
type reading struct {
	digits
	// failed is true if a cell is no number. fraction is true if a number is no integer.
	failed, fraction bool
}

// cellText returns the text of a JSON string with its escapes, or nil for null.
func cellText(value []byte) []byte {
	if value[0] != '"' {
		return nil
	}
	return value[1 : len(value)-1]
}

// asNumber rewrites a cell whose decimal mark is mark as a plain number, such as 1.234,5 as 1234.5.
// It reports whether the cell is a number.
func asNumber(text []byte, mark byte) ([]byte, bool) {
	plain, ok := numbertext.WithPoint(text, mark)
	return plain, ok && isPlainNumber(plain)
}

// note adds a sampled cell, which is a JSON string or null.
func (c *cells) note(value []byte) {
	text := cellText(value)
	if text == nil {
		return
	}
	if isPlaceholder(text) {
		c.missing = cmp.Or(c.missing, string(text))
		return
	}

	c.filled++
	if isAmount(text) {
		c.amounts++
	}
	if c.odd == "" && !isPlainNumber(text) {
		c.odd = string(text)
	}
	for i := range c.byMark {
		c.byMark[i].add(text, decimalMarks[i])
	}
}

// add reads a cell with the given decimal mark. One cell that is no number rules the mark out.
func (r *reading) add(text []byte, mark byte) {
	if r.failed {
		return
	}

	plain, ok := asNumber(text, mark)
	r.failed = !ok
	if ok {
		r.fraction = r.fraction || bytes.ContainsAny(plain, ".eE")
		r.note(plain)
	}
}

// ambiguous reports whether the cells are different numbers under the two marks, as 1,200 is.
func (c *cells) ambiguous() bool {
	point, comma := &c.byMark[0], &c.byMark[1]
	return !point.failed && !comma.failed && point.fraction != comma.fraction
}

// provenMark returns the only decimal mark that fits the cells, or 0. The comma counts only if some
// cell has a fraction after it. Points between groups of digits do not prove a decimal comma,
// because 192.168.100.200 may be no number at all.
func (c *cells) provenMark() byte {
	switch point, comma := &c.byMark[0], &c.byMark[1]; {
	case !point.failed && comma.failed:
		return '.'
	case point.failed && !comma.failed && comma.fraction:
		return ','
	}
	return 0
}

// typeWith returns the type of the column if mark is its decimal mark. That is STRING for numbers
// with too many digits; see digits.mixedType.
func (c *cells) typeWith(mark byte) types.Type {
	if r := &c.byMark[strings.IndexByte(decimalMarks, mark)]; r.fraction {
		return r.mixedType()
	}
	return types.Of(types.BigInt)
}

// notation tells how a CSV file writes the numbers of its inferred columns.
type notation struct {
	// marks has the decimal mark of each column that needs rewriting.
	marks    map[string]byte
	warnings []string
	// common is the decimal mark on which the columns agree, or 0.
	common byte
}

// newNotation returns a notation with only common set. That is the decimal mark that some columns
// prove, unless another column proves the other mark.
func newNotation(columns []cells) notation {
	n := notation{marks: map[string]byte{}}
	proven := map[byte]bool{}
	for i := range columns {
		if mark := columns[i].provenMark(); mark != 0 {
			proven[mark] = true
			n.common = mark
		}
	}

	if len(proven) > 1 {
		n.common = 0
	}
	return n
}

func (n *notation) warn(column, format string, args ...any) {
	n.warnings = append(n.warnings, "the column "+column+" "+fmt.Sprintf(format, args...))
}

// warnOfMarks warns that a column is read as numbers, with one cell as an example. That guess may
// be wrong: 1,2 may also be a list.
func (n *notation) warnOfMarks(column, cell string, mark byte) {
	marks := "marks between thousands"
	if mark == ',' {
		marks = "a decimal comma"
	}

	number, _ := asNumber([]byte(cell), mark)
	n.warn(column, "is read with %s, so %.40q is %.40s; to keep the text, declare it as STRING", marks, cell, number)
}

// decide returns the type of a column. plain is the type that its cells have as they are. A column
// of strings becomes numeric if one decimal mark fits all its cells, apart from placeholders such
// as N/A. If both marks fit with different results, as for 1,200, the mark of the other columns
// decides. Each such guess adds a warning, and so does a STRING column in which at least half the
// cells look like numbers.
func (n *notation) decide(name string, c *cells, plain types.Type) types.Type {
	mark := c.provenMark()
	switch {
	// A column whose cells are all plain numbers, such as 1.200, is already read with a point. So a
	// common point matters only if the column has other cells, such as 1,200.
	case c.ambiguous() && (n.common == ',' || n.common == '.' && c.odd != ""):
		mark = n.common
		n.warn(name, "is read with the decimal mark %q of the other columns; "+
			"to keep the text, declare it as STRING", mark)
	// The column has a type already, or has only placeholders and nulls.
	case plain.Kind != types.String || c.filled == 0:
		return plain
	// All cells but the placeholders are plain numbers, whose decimal mark is the point.
	case c.odd == "":
		mark = '.'
	case mark != 0 && c.typeWith(mark).IsNumber():
		n.warnOfMarks(name, c.odd, mark)
	}

	if mark == 0 || !c.typeWith(mark).IsNumber() {
		if 2*c.amounts >= c.filled {
			n.warn(name, "is a STRING because of cells such as %.40q, so it compares as text; "+
				"to get numbers, use REPLACE and TRY_CAST", cmp.Or(c.odd, c.missing))
		}
		return plain
	}

	n.marks[name] = mark
	if c.missing != "" {
		n.warn(name, "has numbers, so cells such as %q are NULL; to keep them, declare it as STRING", c.missing)
	}
	return c.typeWith(mark)
}

// rewrite returns a row with plain numbers and nulls. A cell that is neither stays as it is, unless
// it would be read as another number: with decimal commas, 1.5 is an error.
func (n *notation) rewrite(row []byte) ([]byte, error) {
	if len(n.marks) == 0 {
		return row, nil
	}

	out := make([]byte, 0, len(row))
	err := lazyjson.Members(row, func(name, value []byte) error {
		mark, text := n.marks[string(name)], cellText(value)
		if mark != 0 && text != nil {
			switch plain, isNumber := asNumber(text, mark); {
			case isNumber:
				value = lazyjson.AppendQuoted(nil, plain)
			case isPlaceholder(text):
				value = []byte("null")
			case isPlainNumber(text):
				return fmt.Errorf("%s is %s, and the first rows have decimal commas; "+
					"correct it, or declare the column as STRING", name, text)
			}
		}

		out = lazyjson.AppendQuoted(append(out, ','), name)
		out = append(append(out, ':'), value...)
		return nil
	})
	if err != nil {
		return nil, err
	}

	out[0] = '{'
	return append(out, '}'), nil
}
