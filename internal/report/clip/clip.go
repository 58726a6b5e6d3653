// Package clip shortens messages that quote users' data.
package clip

import (
	"fmt"
	"unicode/utf8"
)

// markerBytes is the most that the note on the omission takes.
const markerBytes = 48

// Middle returns text if it has at most limit bytes. Otherwise it leaves out the middle, because a
// message names its subject first and its cause last. It never cuts a character.
func Middle(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	keep := max(limit-markerBytes, 0) / 2
	head, tail := keep, len(text)-keep
	for head > 0 && !utf8.RuneStart(text[head]) {
		head--
	}
	for tail < len(text) && !utf8.RuneStart(text[tail]) {
		tail++
	}
	return fmt.Sprintf("%s … (%d bytes omitted) … %s", text[:head], tail-head, text[tail:])
}
