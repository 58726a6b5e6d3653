package syntax

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// This file has what a shell needs besides Parse.

// lexLeniently splits text that may be unfinished or invalid into tokens. It skips a character, a
// word or a quoted text that the lexer refuses, and stops at a quote or a comment that is not
// closed. The tokens have no endToken. ends has the offset after each token.
func lexLeniently(text Source) (tokens []token, ends []int) {
	l := lexer{text: string(text)}
	for l.at < len(text) {
		rest := l.text[l.at:]
		switch err := l.step(); {
		case err == nil && len(l.tokens) > len(ends):
			ends = append(ends, l.at)
		case err == nil:
		case strings.HasPrefix(rest, "/*"):
			return l.tokens, ends
		case strings.ContainsAny(rest[:1], "'\"`"):
			length := strings.IndexByte(rest[1:], rest[0])
			if length < 0 {
				return l.tokens, ends
			}
			l.at += length + 2
		default:
			l.at += max(len(rest)-len(strings.TrimLeftFunc(rest, continuesWord)), 1)
		}
	}
	return l.tokens, ends
}

// Split returns the statements that end with a semicolon, and the text after them. A STATEMENT SET
// counts as one statement up to its END, although it contains semicolons.
func Split(text Source) (statements []Source, rest Source) {
	tokens, ends := lexLeniently(text)
	from, inSet := 0, false
	for i, t := range tokens {
		switch previous := tokens[max(i-1, 0)].key; {
		case t.key == "SET" && previous == "STATEMENT":
			inSet = true
		case t.key == "END" && (previous == ";" || previous == "BEGIN"):
			inSet = false
		case t.key == ";" && !inSet:
			statements, from = append(statements, text[from:ends[i]]), ends[i]
		}
	}
	return statements, text[from:]
}

// IsBlank reports whether s has only spaces and closed comments.
func (s Source) IsBlank() bool {
	l := lexer{text: string(s)}
	for l.at < len(s) {
		if l.step() != nil || l.tokens != nil {
			return false
		}
	}
	return true
}

// OneLine returns s without comments and line breaks. It returns "" if that would change the
// meaning, or if the text has a control character.
func (s Source) OneLine() string {
	if _, err := lex(string(s)); err != nil {
		return ""
	}
	tokens, ends := lexLeniently(s)
	var line []byte
	for i, t := range tokens {
		if i > 0 && int(t.pos) > ends[i-1] {
			line = append(line, ' ')
		}
		line = append(line, s[t.pos:ends[i]]...)
	}
	if bytes.ContainsFunc(line, unicode.IsControl) {
		return ""
	}
	return string(line)
}

// Words returns the keywords and the names in s, without quotes.
func (s Source) Words() (words []string) {
	tokens, _ := lexLeniently(s)
	for _, t := range tokens {
		if t.kind == wordToken || t.kind == quotedToken {
			words = append(words, t.text)
		}
	}
	return words
}

// Keywords returns the words that a shell completes.
func Keywords() []string {
	return slices.AppendSeq(strings.Fields(`ARRAY ASC BIGINT BOOLEAN CAST DATE DAY DECIMAL DESC DESCRIBE DESCRIPTOR DOUBLE
		DROP ENFORCED EXPLAIN FILTER FUNCTIONS HELP HOP HOUR INT INTERVAL INTO KEY METADATA MINUTE OVER
		PARTITION PRIMARY QUALIFY QUIT RESET
		ROW_NUMBER SECOND SESSION SET SHOW STRING SYSTEM_TIME TABLES TIMESTAMP TIMESTAMP_LTZ TOPICS TUMBLE UNNEST VIEW
		VIEWS WATERMARK WINDOW_END WINDOW_START`), maps.Keys(reserved))
}

// Action is what a Command does.
type Action uint8

// The actions.
const (
	ShowTables Action = iota
	ShowViews
	ShowTopics
	ShowCreateTable
	ShowFunctions
	ShowUserFunctions
	Describe
	DropTable
	DropView
	DropFunction
	Reset
	Help
	Quit
)

// Command is a statement that only a shell runs.
type Command struct {
	Action Action
	// Name is a table, a view or a function. For Reset it is the key of a setting, or empty for all
	// settings.
	Name     Name
	IfExists bool
}

// ParseCommand parses one command of the shell. Both results are nil if text is any other
// statement, such as a SELECT, which the caller should pass to Parse.
func ParseCommand(text Source) (*Command, *Error) {
	p := newParser(text, maxDepth)
	c := p.command()
	if c == nil {
		return nil, nil
	}
	p.accept(";")
	if !p.done() {
		p.expected("a semicolon")
	}
	return c, p.err
}

// command reads a Command. It returns nil, and consumes nothing, if another kind of statement comes
// next. After a syntax error the result is meaningless but not nil.
func (p *parser) command() *Command {
	switch {
	case p.accept("SHOW TABLES"):
		return &Command{Action: ShowTables}
	case p.accept("SHOW VIEWS"):
		return &Command{Action: ShowViews}
	case p.accept("SHOW TOPICS"):
		return &Command{Action: ShowTopics}
	case p.accept("SHOW CREATE TABLE"):
		return &Command{Action: ShowCreateTable, Name: p.tableName()}
	case p.accept("SHOW FUNCTIONS"):
		return &Command{Action: ShowFunctions}
	case p.accept("SHOW USER FUNCTIONS"):
		return &Command{Action: ShowUserFunctions}
	case p.accept("DESCRIBE TABLE", "DESCRIBE", "DESC"):
		return &Command{Action: Describe, Name: p.tableName()}
	case p.accept("DROP TABLE", "DROP TEMPORARY TABLE"):
		return &Command{Action: DropTable, IfExists: p.accept("IF EXISTS"), Name: p.droppedName()}
	case p.accept("DROP VIEW", "DROP TEMPORARY VIEW", "DROP MATERIALIZED VIEW"):
		return &Command{Action: DropView, IfExists: p.accept("IF EXISTS"), Name: p.tableName()}
	case p.accept("DROP FUNCTION", "DROP TEMPORARY FUNCTION", "DROP TEMPORARY SYSTEM FUNCTION"):
		return &Command{Action: DropFunction, IfExists: p.accept("IF EXISTS"), Name: p.tableName()}
	case p.accept("RESET"):
		if p.done() || p.is(";") {
			return &Command{Action: Reset}
		}
		return &Command{Action: Reset, Name: Name{Pos: p.pos(), Text: p.text()}}
	case p.accept("HELP"):
		return &Command{Action: Help}
	case p.accept("QUIT", "EXIT"):
		return &Command{Action: Quit}
	case p.accept("SHOW"):
		p.expected("TABLES, TOPICS, VIEWS, FUNCTIONS or CREATE TABLE")
	case p.accept("DROP"):
		p.expected("TABLE, VIEW or FUNCTION")
	default:
		return nil
	}
	return &Command{}
}
