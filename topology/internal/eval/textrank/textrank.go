// Package textrank detects numbers that are ranked as text, where "9" comes after "10".
package textrank

import (
	"bytes"
	"fmt"

	"github.com/weirstream/weir/internal/report/notice"
)

// Watch examines the strings that one expression yields. If they are numbers whose text sorts in
// the wrong order, it reports notice.RankedAsText once. It ignores all strings after that report,
// or after a string that is not a number. Numbers of one width, such as postal codes, are not
// reported, because their text has the right order.
type Watch struct {
	// first is the first string, and width is its number of digits before the point.
	first string
	width int
	done  bool
}

// Observe examines a string that the expression has yielded.
func (w *Watch) Observe(text []byte, expression string, to *notice.Counters) {
	if !w.done {
		w.examine(text, expression, to)
	}
}

// examine reports a number whose width differs from the first one's. It also reports a negative
// number that differs from the first, because "-1" sorts before "-2" even at the same width.
func (w *Watch) examine(text []byte, expression string, to *notice.Counters) {
	unsigned, negative := bytes.CutPrefix(text, []byte{'-'})
	whole, fraction, _ := bytes.Cut(unsigned, []byte{'.'})
	switch {
	// An empty string tells nothing about the other values.
	case len(text) == 0:
	case len(whole) == 0 || !isDigits(whole) || !isDigits(fraction):
		w.done = true
	case w.first == "":
		w.first, w.width = string(text), len(whole)
	case len(whole) != w.width || negative && string(text) != w.first:
		w.done = true
		// Count returns true if the counters want an example for the log.
		if to.Count(notice.RankedAsText) {
			example := fmt.Sprintf("%s yields the strings %q and %q", expression, w.first, text)
			to.Keep(notice.RankedAsText, notice.Example{Source: notice.NoSource, Text: example})
		}
	}
}

func isDigits(text []byte) bool {
	for _, c := range text {
		if c < '0' || c > '9' {
			return false
		}
	}
	return true
}
