package syntax

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/textfile"
)

// Error is a mistake, or a warning, at a position.
type Error struct {
	Pos     Pos
	Message string
	// IsAdvice marks a warning that points to no mistake, so that a correct script can get it too.
	IsAdvice bool
}

// Errorf returns an Error.
func Errorf(at Pos, format string, args ...any) *Error {
	return &Error{Pos: at, Message: fmt.Sprintf(format, args...)}
}

// Error returns the message without the position.
func (e *Error) Error() string { return e.Message }

// Source is the text of a script or an expression, with LF line ends.
type Source string

// ReadFile reads a script in UTF-8 or UTF-16.
func ReadFile(name string) (Source, error) {
	data, err := textfile.Read(name, MaxScript)
	if len(data) > MaxScript {
		return "", fmt.Errorf("%s is larger than 1MiB; split it into several jobs", name)
	}
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return "", fmt.Errorf("the script cannot be read: %w", err)
	}
	return Source(data), nil
}

// Position returns the line and the column of at. Both count from 1, and the column in characters.
func (s Source) Position(at Pos) (line, column int) {
	before := string(s[:at])
	return strings.Count(before, "\n") + 1, utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1
}

// Excerpt returns the line of at, and a line with a caret. It never shows options, such as those of
// WITH (...) or SET, because their values may be secrets. It returns "" for a position among them.
func (s Source) Excerpt(at Pos) string {
	// reach is the most bytes that are shown on each side of the position.
	const reach = 80
	from, to := s.withoutOptions(at)
	if at < from || at > to {
		return ""
	}
	before := string(s[max(from, at-reach):at])
	before = visible(before[strings.LastIndexByte(before, '\n')+1:])
	after, _, _ := strings.Cut(string(s[at:min(to, at+reach)]), "\n")
	line := strings.TrimRight(before+visible(after), " ")
	return "  " + line + "\n  " + strings.Repeat(" ", utf8.RuneCountInString(before)) + "^"
}

// withoutOptions returns a range of s that has no options. Options reach from a token that
// startsOptions accepts to the next semicolon. The range includes the position at, unless that is
// among options. The result is then the empty range from 0 to -1.
func (s Source) withoutOptions(at Pos) (from, to Pos) {
	tokens, _ := lex(string(s)) // the text after an error is not shown
	inOptions := false
	for i, t := range tokens[:len(tokens)-1] {
		starts := startsOptions(t, tokens[i+1].key)
		switch {
		case t.pos >= at && inOptions:
			return 0, -1
		case t.pos >= at && starts:
			return from, t.pos
		case starts:
			inOptions = true
		case inOptions && t.key == ";":
			from, inOptions = t.pos+1, false
		}
	}
	if inOptions {
		return 0, -1
	}
	return from, tokens[len(tokens)-1].pos
}

// startsOptions reports whether the rest of the statement may hold a secret from t on. next is the
// symbol or upper-case word after t. STATEMENT SET BEGIN and the WITH of a query have no options. A
// string before = counts as the name of an option wherever it stands.
func startsOptions(t token, next string) bool {
	switch t.key {
	case "SET":
		return next != "BEGIN"
	case "WITH":
		return next == "("
	case "ADD": // the URL of a jar may have a login
		return next == "JAR"
	}
	return t.kind == stringToken && next == "="
}

// visible replaces tabs and control characters by spaces, and removes incomplete characters.
func visible(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, strings.ToValidUTF8(text, ""))
}

// QuoteString returns the literal for text.
func QuoteString(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// QuoteName returns name in backquotes, unless it is a plain ASCII word that is not reserved.
func QuoteName(name string) string {
	odd := strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII || !continuesWord(r) })
	if name != "" && !odd && startsWord(rune(name[0])) && !reserved[strings.ToUpper(name)] {
		return name
	}
	return "`" + strings.ReplaceAll(name, "`", "``") + "`"
}
