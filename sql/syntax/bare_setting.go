package syntax

import (
	"regexp"
	"strings"
)

// This file lexes a bare setting, which is SET key=value or RESET key without quotes.

var (
	bareKey = regexp.MustCompile(`^[A-Za-z][\w.-]*`)
	// A bare value ends with its statement, with its line, or before a comment.
	afterBareValue = regexp.MustCompile(`[;\n]|\s(--|/\*)`)
	// endOfBareSetting matches a semicolon that cannot be meant as a part of the value.
	endOfBareSetting = regexp.MustCompile(`^;+($|\s|--|/\*|` +
		`(?i:ADD|BEGIN|CREATE|DESC|DESCRIBE|DROP|EXECUTE|EXPLAIN|INSERT|RESET|SELECT|SET|SHOW|USE|WITH)\b)`)
)

// bareSetting returns the key or the value of a bare setting if rest, the unread text, begins with
// one, and otherwise "". Both become string tokens. Error messages never quote those, so a password
// in the value is not shown.
func (l *lexer) bareSetting(rest string) string {
	switch n := len(l.tokens); {
	case l.begins("SET", n-1), l.begins("RESET", n-1):
		return bareKey.FindString(rest)
	// A value comes next only if the last three tokens are SET, the key and =.
	case !l.begins("SET", n-3) || l.tokens[n-1].key != "=":
		return ""
	}

	if end := afterBareValue.FindStringIndex(rest); end != nil {
		rest = rest[:end[0]]
	}
	return strings.TrimSpace(rest)
}

// emitBare adds the result of bareSetting. It refuses a value that seems to continue after a
// semicolon, because the error about the next statement would show the rest of a password.
func (l *lexer) emitBare(text string) *Error {
	after := l.text[l.at+len(text):]
	if strings.HasPrefix(after, ";") && !endOfBareSetting.MatchString(after) {
		return Errorf(Pos(l.at), "text follows the semicolon; put the value in single quotes, or add a line break")
	}
	return l.emit(token{kind: stringToken, text: text}, len(text))
}

// begins reports whether the token with index i is the given keyword, and the first of a statement.
func (l *lexer) begins(keyword string, i int) bool {
	return i >= 0 && l.tokens[i].key == keyword && (i == 0 || l.tokens[i-1].key == ";")
}
