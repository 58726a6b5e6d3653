package regex

import (
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// alphabet divides the characters into classes, so that a program treats all characters of one
// class alike. A state then needs a step for each class, and not for each character.
type alphabet struct {
	// ofByte has the class of each ASCII character, and notASCII for the other bytes.
	ofByte [256]uint16
	// starts has the first character of each range in ascending order, and classes has its class. A
	// range lasts until the next one starts.
	starts  []rune
	classes []uint16
	// examples has a character of each class.
	examples []rune
}

// The first two classes have no character. The step for notASCII is never computed, so a loop over
// bytes stops there without a test of its own.
const (
	notASCII = iota
	endOfText
)

// newAlphabet starts with one class for all characters. Each set splits the classes that it
// contains only in part.
func newAlphabet(sets [][]rune) *alphabet {
	a := &alphabet{starts: []rune{0}, examples: []rune{notASCII: noRune, endOfText: noRune}}
	for _, set := range sets {
		for i, r := range set {
			a.starts = append(a.starts, r+rune(i%2))
		}
	}
	slices.Sort(a.starts)
	a.starts = slices.Clone(slices.Compact(a.starts))

	// Two ranges have the same label as long as no set has told them apart. Each set gives its ranges
	// new labels, and renamed has the latest replacement of each label.
	labels, renamed := make([]int, len(a.starts)), []int{0}
	for _, set := range sets {
		firstNew := len(renamed)
		for pair := range slices.Chunk(set, 2) {
			for i := a.rangeOf(pair[0]); i < len(labels) && a.starts[i] <= pair[1]; i++ {
				if renamed[labels[i]] < firstNew {
					renamed[labels[i]] = len(renamed)
					renamed = append(renamed, 0)
				}
				labels[i] = renamed[labels[i]]
			}
		}
	}
	a.number(labels)
	return a
}

// number makes a class of the ranges with the same label.
func (a *alphabet) number(labels []int) {
	classes := map[int]uint16{}
	a.classes = make([]uint16, len(labels))
	for i, label := range labels {
		if classes[label] == 0 {
			classes[label] = uint16(len(a.examples))
			a.examples = append(a.examples, a.starts[i])
		}
		a.classes[i] = classes[label]
	}
	for c := range rune(utf8.RuneSelf) {
		a.ofByte[c] = a.classes[a.rangeOf(c)]
	}
}

func (a *alphabet) rangeOf(r rune) int {
	i, found := slices.BinarySearch(a.starts, r)
	if !found {
		i--
	}
	return i
}

// classOf returns the class and the size of the first character of text. As in package regexp, each
// byte that is not UTF-8 counts as U+FFFD.
func (a *alphabet) classOf(text []byte) (class uint16, size int) {
	if len(text) == 0 {
		return endOfText, 0
	}
	r, size := utf8.DecodeRune(text)
	return a.classes[a.rangeOf(r)], size
}

// setsOf returns the sets of characters that program tells apart. A set has the first and the last
// character of each of its ranges. The first two sets are for assertions such as $ and \b.
func setsOf(program *syntax.Prog) [][]rune {
	sets := [][]rune{{'\n', '\n'}, {'0', '9', 'A', 'Z', '_', '_', 'a', 'z'}}
	// The instructions for a repeated class, such as \pL{100}, share one list of ranges.
	seen := map[*rune]bool{}
	for _, inst := range program.Inst {
		switch {
		case len(inst.Rune) == 1:
			sets = append(sets, setOfLiteral(inst.Rune[0], syntax.Flags(inst.Arg)))
		case len(inst.Rune) > 1 && !seen[&inst.Rune[0]]:
			sets, seen[&inst.Rune[0]] = append(sets, inst.Rune), true
		}
	}
	return sets
}

func setOfLiteral(r rune, flags syntax.Flags) []rune {
	set := []rune{r, r}
	if flags&syntax.FoldCase != 0 {
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			set = append(set, other, other)
		}
	}
	return set
}
