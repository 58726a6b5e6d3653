package numbertext

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
)

// Marks has the characters that may separate thousands. The first two may also be decimal marks.
const Marks = "., '\u2019\u00a0\u202f"

var (
	grouped = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}([` + Marks + `]\d{3})+$`)
	anyMark = regexp.MustCompile(`[` + Marks + `]`)
)

// HasMark reports whether text has one of Marks.
func HasMark(text []byte) bool {
	_, rest := CutDigits(bytes.TrimPrefix(text, []byte("-"))) // searching for several runes is slow
	return len(rest) > 0 && (rest[0] == '.' || bytes.ContainsAny(rest, Marks))
}

// WithPoint rewrites a number that has the given decimal mark: 1.219,99 becomes 1219.99. It reports
// false if the other marks do not separate thousands. It does not check the digits. The result may be
// text itself.
func WithPoint(text []byte, mark byte) (plain []byte, ok bool) {
	whole, fraction, found := bytes.Cut(text, []byte{mark})
	if HasMark(whole) {
		if !grouped.Match(whole) {
			return nil, false
		}
		whole = anyMark.ReplaceAll(whole, nil)
	} else if mark == '.' {
		return text, true
	}

	if !found {
		return whole, true
	}
	return bytes.Join([][]byte{whole, fraction}, []byte(".")), true
}

// ambiguous matches a number whose only mark may separate thousands or decimals.
var ambiguous = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}[.,]\d{3}$`)

// Detector infers the decimal mark of the numbers in one file.
type Detector struct {
	// seen is the decimal mark of the numbers so far, or 0.
	seen byte
}

// Mark returns the decimal mark of a number, which is its last point or comma. If that character
// repeats, as in 1,234,567, it separates thousands, and the decimal mark is the other one. It fails
// if the mark differs from that of the earlier numbers, or if the number is ambiguous, as 1,234 is.
// 1.234 is ambiguous too, unless trustsPoint is true.
func (d *Detector) Mark(text []byte, trustsPoint bool) (byte, error) {
	last := bytes.LastIndexAny(text, ".,")
	// The number has only spaces or apostrophes between its thousands, so either mark will do.
	if last < 0 {
		return '.', nil
	}
	mark := text[last]
	if (mark == ',' || !trustsPoint) && ambiguous.Match(text) {
		return 0, fmt.Errorf("in %s, %q may separate thousands or decimals", text, mark)
	}
	if bytes.IndexByte(text, mark) < last {
		mark = '.' + ',' - mark // the other of the two
	}
	d.seen = cmp.Or(d.seen, mark)
	if d.seen != mark {
		return 0, fmt.Errorf("%.40q lacks the decimal mark %q of the earlier numbers", text, d.seen)
	}
	return mark, nil
}
