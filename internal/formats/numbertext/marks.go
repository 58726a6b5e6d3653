package numbertext

import (
	"bytes"
	"regexp"
)

// Marks has the characters that may separate thousands. The first two may also be decimal marks.
const Marks = "., '\u2019\u00a0\u202f"

var (
	grouped = regexp.MustCompile(`^[-+]?[1-9]\d{0,2}([` + Marks + `]\d{3})+$`)
	anyMark = regexp.MustCompile(`[` + Marks + `]`)
)

// WithPoint rewrites a number that has the given decimal mark: 1.219,99 becomes 1219.99. It reports
// false if the other marks do not separate thousands. It does not check the digits.
func WithPoint(text []byte, mark byte) (plain []byte, ok bool) {
	whole, fraction, found := bytes.Cut(text, []byte{mark})
	if bytes.ContainsAny(whole, Marks) {
		if !grouped.Match(whole) {
			return nil, false
		}
		whole = anyMark.ReplaceAll(whole, nil)
	}

	if !found {
		return whole, true
	}
	return bytes.Join([][]byte{whole, fraction}, []byte(".")), true
}
