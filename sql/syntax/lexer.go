package syntax

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

type tokenKind uint8

const (
	endToken tokenKind = iota
	wordToken
	quotedToken
	stringToken
	numberToken
	symbolToken
)

type token struct {
	kind tokenKind
	pos  Pos
	// text is the token without its quotes. key is what the parser matches against: the symbol
	// itself, or a word in upper case. It is empty for the other kinds of tokens.
	text, key string
}

// String describes the token for a message. A string is not shown, because it may be a secret.
func (t token) String() string {
	switch t.kind {
	case endToken:
		return "the end of the text"
	case stringToken:
		return "a string"
	case quotedToken:
		return "a quoted name"
	}
	return t.text
}

// maxName limits a name or a number, in bytes.
const maxName = 256

var (
	numberPattern = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?`)
	longSymbols   = []string{"/*+", "->>", "->", "<=", ">=", "<>", "!=", "||", "::", "=>", "==", "&&"}
)

// lexer splits a text into tokens. It drops comments, but not hints (/*+ ... */), whose content
// becomes tokens.
type lexer struct {
	text string
	// at is the offset of the next byte to read. inHint is true within a hint, where */ is a token.
	at     int
	inHint bool
	tokens []token
}

// lex returns the tokens up to the first error, and then an endToken.
func lex(text string) ([]token, *Error) {
	l := lexer{text: text}
	var err *Error
	for l.at < len(text) && err == nil {
		err = l.step()
	}
	end := min(l.at, len(strings.TrimRightFunc(text, unicode.IsSpace)))
	return append(l.tokens, token{pos: Pos(end)}), err
}

func startsWord(r rune) bool { return r == '_' || unicode.IsLetter(r) }

func continuesWord(r rune) bool {
	return startsWord(r) || r == '$' || unicode.IsDigit(r) || unicode.IsMark(r)
}

// step consumes a space, a comment or a token.
func (l *lexer) step() *Error {
	rest := l.text[l.at:]
	r, size := utf8.DecodeRuneInString(rest)
	switch {
	case unicode.IsSpace(r), r == '\uFEFF':
		l.at += size
	case strings.HasPrefix(rest, "--"):
		comment, _, _ := strings.Cut(rest, "\n")
		l.at += len(comment)
	case strings.HasPrefix(rest, "/*") && !strings.HasPrefix(rest, "/*+"):
		comment, _, closed := strings.Cut(rest[2:], "*/")
		if !closed {
			return Errorf(Pos(l.at), "the comment is not closed, expected */")
		}
		l.at += len(comment) + 4
	case r == '\'':
		return l.quoted(stringToken)
	case r == '"', r == '`':
		return l.quoted(quotedToken)
	case l.bareSetting(rest) != "": // the unquoted key or value of SET key=value
		return l.emitBare(l.bareSetting(rest))
	case startsWord(r):
		word := rest[:len(rest)-len(strings.TrimLeftFunc(rest, continuesWord))]
		return l.emit(token{kind: wordToken, text: word, key: strings.ToUpper(word)}, len(word))
	default:
		return l.numberOrSymbol(rest, r)
	}
	return nil
}

// emit appends t, and consumes the length bytes that it takes in the text.
func (l *lexer) emit(t token, length int) *Error {
	t.pos = Pos(l.at)
	switch {
	case t.kind != stringToken && (t.text == "" || len(t.text) > maxName):
		return Errorf(t.pos, "a name or a number must have 1 to %d bytes; a string takes single quotes", maxName)
	case !utf8.ValidString(t.text):
		return Errorf(t.pos, "the quoted text is not valid UTF-8; save the script as UTF-8")
	}
	l.tokens, l.at = append(l.tokens, t), l.at+length
	return nil
}

// quoted reads a string or a name, in which a doubled quote stands for one.
func (l *lexer) quoted(kind tokenKind) *Error {
	rest := l.text[l.at:]
	quote := rest[:1]
	for i := 1; i < len(rest); i++ {
		if rest[i] != rest[0] {
			continue
		}
		i++
		if !strings.HasPrefix(rest[i:], quote) {
			return l.emit(token{kind: kind, text: strings.ReplaceAll(rest[1:i-1], quote+quote, quote)}, i)
		}
	}
	return Errorf(Pos(l.at), "the quote is not closed, expected another %s", quote)
}

// numberOrSymbol consumes the number or the longest symbol at the start of rest. first is the first
// character of rest.
func (l *lexer) numberOrSymbol(rest string, first rune) *Error {
	if number := leadingNumber(rest); number != "" {
		if next, _ := utf8.DecodeRuneInString(rest[len(number):]); startsWord(next) {
			return Errorf(Pos(l.at), "a number runs into a name; add a space, or put the name in backquotes")
		}
		return l.emit(token{kind: numberToken, text: number}, len(number))
	}
	if first <= ' ' || first > '~' {
		return Errorf(Pos(l.at), "the character %#U is not valid outside quotes; use plain quotes and UTF-8", first)
	}
	symbol := rest[:1]
	for _, long := range longSymbols {
		if len(long) > len(symbol) && strings.HasPrefix(rest, long) {
			symbol = long
		}
	}
	if l.inHint && strings.HasPrefix(rest, "*/") {
		symbol = "*/"
	}
	l.inHint = symbol == "/*+" || l.inHint && symbol != "*/"
	return l.emit(token{kind: symbolToken, text: symbol, key: symbol}, len(symbol))
}

// leadingNumber returns the number at the start of text, or "". text is not empty.
func leadingNumber(text string) string {
	if c := text[0]; c != '.' && (c < '0' || c > '9') {
		return "" // most calls are for symbols, and the pattern is slow
	}
	// The pattern sees only enough text for emit to notice a number that is too long. The 3 leaves
	// room for the start of an exponent, such as e+1.
	return numberPattern.FindString(text[:min(len(text), maxName+3)])
}
