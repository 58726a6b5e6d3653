package sqleval

import (
	"bytes"
	"errors"
	"slices"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file implements LIKE and ILIKE. It reads the pattern while it matches, so a pattern that
// differs from record to record costs no more than a literal.
//
// % matches any characters and _ matches one, including a line break. The character after the escape
// character matches only itself. Each byte that is not UTF-8 counts as the character U+FFFD. A piece
// is a part of the pattern between two % signs, or between one and an end of the pattern.

// like builds LIKE and ILIKE. The arguments are the text, the pattern and an optional escape
// character.
func like(e *expr.Expr, args []Eval) (Eval, error) {
	escape, err := escapeOf(e)
	if err != nil {
		return nil, err
	}
	w := wildcards{escape: noEscape, anyCase: e.Name == "ILIKE"}
	if escape != "" && utf8.ValidString(escape) {
		w.escape, _ = utf8.DecodeRuneInString(escape)
	}

	if e.Args[1].Op == expr.Literal {
		err = w.check(e, []byte(e.Args[1].Name))
	}
	return call(args, true, func(v []row.Value) (row.Value, error) {
		if err := w.check(e, v[1].Text()); err != nil {
			return null, err
		}
		return row.OfBool(w.match(v[0].Text(), v[1].Text())), nil
	}), err
}

// escapeOf returns the escape character of a call, or "" if it has none.
func escapeOf(e *expr.Expr) (string, error) {
	if len(e.Args) <= 2 {
		return "", nil
	}
	if utf8.RuneCountInString(e.Args[2].Name) != 1 {
		return "", errors.New("ESCAPE takes exactly one character")
	}
	return e.Args[2].Name, nil
}

// wildcards has the rules by which a call reads its patterns.
type wildcards struct {
	escape  rune
	anyCase bool
}

// These values are no characters. The method next returns the last three.
const (
	noEscape rune = -1 - iota
	anyCharacter
	endOfPiece
	loneEscape
)

// next returns the first element of a pattern, and its size in bytes. The size of endOfPiece is 1
// for a %, and 0 at the end of the pattern.
func (w wildcards) next(pattern []byte) (element rune, size int) {
	r, size := utf8.DecodeRune(pattern)
	switch {
	case size == 0:
		return endOfPiece, 0
	case r == w.escape && size == len(pattern):
		return loneEscape, size
	case r == w.escape:
		escaped, more := utf8.DecodeRune(pattern[size:])
		return escaped, size + more
	case r == '%':
		return endOfPiece, size
	case r == '_':
		return anyCharacter, size
	}
	return r, size
}

// check returns an error if the call e cannot take the pattern.
func (w wildcards) check(e *expr.Expr, pattern []byte) error {
	if len(pattern) > maxPattern {
		return patternTooLong(e)
	}
	for w.escape != noEscape && len(pattern) > 0 {
		element, size := w.next(pattern)
		if element == loneEscape {
			return errors.New("the pattern of LIKE ends with its escape character; double that character")
		}
		pattern = pattern[size:]
	}
	return nil
}

// match reports whether the whole text fits a checked pattern. A piece matches a fixed number of
// characters, so its first occurrence leaves the most room for the later pieces.
func (w wildcards) match(text, pattern []byte) bool {
	text, pattern, ok := w.cutPiece(text, pattern)
	for ok && len(pattern) > 0 {
		text, pattern, ok = w.findPiece(text, pattern[len("%"):])
	}
	return ok && len(text) == 0
}

// cutPiece reports whether text starts with the first piece of pattern, and returns the rest of both.
func (w wildcards) cutPiece(text, pattern []byte) (textAfter, patternAfter []byte, ok bool) {
	for {
		want, wantSize := w.next(pattern)
		if want == endOfPiece {
			return text, pattern, true
		}
		r, size := utf8.DecodeRune(text)
		if size == 0 || r != want && want != anyCharacter && !(w.anyCase && isOtherCase(r, want)) {
			return nil, nil, false
		}
		text, pattern = text[size:], pattern[wantSize:]
	}
}

// findPiece is cutPiece for a piece that may start anywhere. The last piece must end the text.
func (w wildcards) findPiece(text, pattern []byte) (textAfter, patternAfter []byte, ok bool) {
	if len(pattern) == 0 {
		return nil, nil, true
	}

	first, _ := w.next(pattern)
	cases := append(make([]rune, 0, 4), first)
	for other := unicode.SimpleFold(first); w.anyCase && other != first; other = unicode.SimpleFold(other) {
		cases = append(cases, other)
	}
	for {
		if first >= 0 {
			text = skipTo(text, cases)
		}
		textAfter, patternAfter, ok = w.cutPiece(text, pattern)
		if ok && (len(patternAfter) > 0 || len(textAfter) == 0) {
			return textAfter, patternAfter, true
		}
		if len(text) == 0 {
			return nil, nil, false
		}
		_, size := utf8.DecodeRune(text)
		text = text[size:]
	}
}

// skipTo returns text from the first of the given characters on, or nothing if it has none of them.
func skipTo(text []byte, characters []rune) []byte {
	if len(characters) == 1 {
		if at := bytes.IndexRune(text, characters[0]); at >= 0 {
			return text[at:]
		}
		return nil
	}

	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if slices.Contains(characters, r) {
			break
		}
		text = text[size:]
	}
	return text
}

// isOtherCase reports whether two different characters are equal under Unicode's simple case folding.
func isOtherCase(a, b rune) bool {
	if a|b < utf8.RuneSelf {
		return a^b == 'a'-'A' && unicode.IsLetter(a)
	}
	other := unicode.SimpleFold(a)
	for other != a && other != b {
		other = unicode.SimpleFold(other)
	}
	return other == b
}
