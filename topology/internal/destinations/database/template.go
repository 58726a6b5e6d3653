package database

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// The user's SQL refers to a field as :name or :"name", and to a column of the existing row as
// :stored.name. This file finds those references. It knows only as much of a dialect as it needs to
// skip strings, quoted names and comments. The database parses the rest.

// lexicon has the rules of a dialect for that.
type lexicon struct {
	// hasBackslashes is true if a backslash is an escape in every string, and not only after an E.
	hasBackslashes bool
	// hasDollars is true for strings such as $tag$text$tag$, and for comments within comments.
	hasDollars bool
	// quotes has the characters that enclose a string or a name.
	quotes string
	// lineComment and placeholder match at the start of a comment, and of the dialect's own parameter.
	lineComment, placeholder *regexp.Regexp
	// executed has the beginnings of the comments whose text the server may run.
	executed []string
}

var (
	postgresLexicon = lexicon{
		hasDollars: true, quotes: `'"`, lineComment: regexp.MustCompile(`^--`), placeholder: regexp.MustCompile(`^\$\d`),
	}
	mySQLLexicon = lexicon{
		hasBackslashes: true, quotes: "'\"`", executed: []string{"/*!", "/*M!"},
		lineComment: regexp.MustCompile(`^(#|--(\s|$))`), placeholder: regexp.MustCompile(`^\?`),
	}

	dollarQuote = regexp.MustCompile(`^\$([\pL_][\pL\d_]*)?\$`)
	// reference captures the prefix stored., and a name with or without quotes.
	reference = regexp.MustCompile(`^:(stored\.)?([\pL_][\pL\pM\d_]*|"(?:[^"]|"")+")`)
)

// These errors quote no part of the text, which may have a secret.
var (
	errUnclosed    = errors.New("has a quote or a comment that is not closed")
	errPlaceholder = errors.New("has a parameter without a name; write :NAME with the name of a column")
	errExecuted    = errors.New("has a comment that the server would run; write its text without the comment")
	errSeveral     = errors.New("has several statements, expected one; combine them with WITH, or CALL a procedure")
)

// scanner splits one text.
type scanner struct {
	lexicon
	text string
	// at is the offset of the next byte, and from is that of the first byte that is in no piece yet.
	at, from int
	pieces   sqltable.Template
	// verb is the first word. isEnded is true after a semicolon.
	verb    string
	isEnded bool
}

// parse returns the template for text, and its first word in upper case. It drops the comments, except
// for hints, and a final semicolon.
func (l lexicon) parse(text string) (_ sqltable.Template, verb string, _ error) {
	s := scanner{lexicon: l, text: text}
	for s.at < len(text) {
		if err := s.step(); err != nil {
			return nil, "", err
		}
	}
	s.replace(0, sqltable.Piece{})
	return s.pieces, s.verb, nil
}

// replace puts a piece in the place of the next n bytes.
func (s *scanner) replace(n int, with sqltable.Piece) {
	s.pieces = append(s.pieces, sqltable.Piece{Text: s.text[s.from:s.at]}, with)
	s.at += n
	s.from = s.at
}

// step consumes a space, a comment or a token.
func (s *scanner) step() error {
	rest := s.text[s.at:]
	first, size := utf8.DecodeRuneInString(rest)
	switch {
	case unicode.IsSpace(first):
		s.at += size
	case s.lineComment.MatchString(rest):
		s.replace(strings.IndexAny(rest+"\n", "\r\n"), sqltable.Piece{Text: " "})
	case slices.ContainsFunc(s.executed, func(start string) bool { return strings.HasPrefix(rest, start) }):
		return errExecuted
	case strings.HasPrefix(rest, "/*"):
		return s.blockComment(rest)
	case first == ';':
		s.isEnded = true
		s.replace(1, sqltable.Piece{})
	case s.isEnded:
		return errSeveral
	default:
		return s.token(rest, size)
	}
	return nil
}

func (s *scanner) blockComment(rest string) error {
	for i, depth := 2, 1; i < len(rest); i++ {
		switch {
		case strings.HasPrefix(rest[i:], "*/"):
			i++
			depth--
		case s.hasDollars && strings.HasPrefix(rest[i:], "/*"):
			i++
			depth++
		}
		if depth > 0 {
			continue
		}
		if rest[2] == '+' {
			s.at += i + 1
		} else {
			s.replace(i+1, sqltable.Piece{Text: " "})
		}
		return nil
	}
	return errUnclosed
}

func isWordPart(r rune) bool {
	return r == '_' || r == '$' || unicode.In(r, unicode.L, unicode.M, unicode.Nd)
}

// token consumes the token at the start of rest, whose first character has size bytes.
func (s *scanner) token(rest string, size int) error {
	word := rest[:len(rest)-len(strings.TrimLeftFunc(rest, isWordPart))]
	switch {
	case s.placeholder.MatchString(rest):
		return errPlaceholder
	case s.hasDollars && dollarQuote.MatchString(rest):
		tag := dollarQuote.FindString(rest)
		body, _, isClosed := strings.Cut(rest[len(tag):], tag)
		if !isClosed {
			return errUnclosed
		}
		s.at += len(body) + 2*len(tag)
	case strings.EqualFold(word, "E") && strings.HasPrefix(rest[1:], "'"):
		s.at++
		return s.quoted(true)
	case strings.IndexByte(s.quotes, rest[0]) >= 0:
		return s.quoted(s.hasBackslashes && rest[0] != '`')
	case strings.HasPrefix(rest, "::"):
		s.at += 2
	case word != "":
		s.word(word)
	default:
		s.symbol(rest, size)
	}
	return nil
}

// word consumes a word. A colon directly after it is no reference, as in the slice list[1:n].
func (s *scanner) word(word string) {
	if s.verb == "" {
		s.verb = strings.ToUpper(word)
	}
	s.at += len(word)
	if rest := s.text[s.at:]; strings.HasPrefix(rest, ":") && !strings.HasPrefix(rest, "::") {
		s.at++
	}
}

func (s *scanner) symbol(rest string, size int) {
	m := reference.FindStringSubmatch(rest)
	if m == nil {
		s.at += size
		return
	}
	name := m[2]
	if name[0] == '"' {
		name = strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
	}
	s.replace(len(m[0]), sqltable.Piece{Name: name, Stored: m[1] != ""})
}

// quoted consumes a string or a name, in which a doubled quote stands for one.
func (s *scanner) quoted(hasBackslashes bool) error {
	quote := s.text[s.at]
	for i := s.at + 1; i < len(s.text); i++ {
		isQuote := s.text[i] == quote
		switch {
		case hasBackslashes && s.text[i] == '\\', isQuote && i+1 < len(s.text) && s.text[i+1] == quote:
			i++
		case isQuote:
			s.at = i + 1
			return nil
		}
	}
	return errUnclosed
}
