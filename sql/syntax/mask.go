package syntax

import (
	"regexp"
	"strings"
)

// Masked is a statement without the parts that may hold a secret.
type Masked struct {
	// From is the position of the statement's first token.
	From Pos
	// Before is the white space since the previous statement, and Text is the masked statement.
	// Together they keep all line breaks of the original, so line numbers stay the same.
	Before, Text string
}

// HiddenString is what Mask writes for a string that it hides.
const HiddenString = "'…'"

var (
	timeKeywords = wordSet("INTERVAL DATE TIME TIMESTAMP")
	timeLiteral  = regexp.MustCompile(`^[-+\d:. ]+$`)
	optionKey    = regexp.MustCompile(`^[\w.#-]+$`)
)

// Mask splits a script into statements, removes its comments and hides its strings. Any string may
// be a secret, such as a salt or an access token. So it keeps only the strings of times and
// intervals, the keys of options, and the values of the options for which isPlain reports true.
// statements is the result of Parse.
func Mask(text Source, statements []Statement, isPlain func(Option) bool) []Masked {
	tokens, ends := withoutHints(lexLeniently(text))
	shown := shownStrings(tokens, optionsByPos(statements), isPlain)

	var list []Masked
	var current strings.Builder
	previousEnd := 0
	for i, t := range tokens {
		space := withoutComments(string(text[previousEnd:t.pos]))
		if current.Len() == 0 {
			list = append(list, Masked{From: t.pos, Before: space})
		} else {
			current.WriteString(space)
		}

		written := string(text[t.pos:ends[i]])
		if t.kind == stringToken && !shown[i] {
			written = HiddenString + lineBreaks(written)
		}
		current.WriteString(written)
		previousEnd = ends[i]

		// STATEMENT SET BEGIN has no semicolon, but ends an entry, so that each INSERT gets its own.
		opensSet := t.key == "BEGIN" && i > 0 && tokens[i-1].key == "SET"
		if t.key == ";" || opensSet || i == len(tokens)-1 {
			list[len(list)-1].Text = current.String()
			current.Reset()
		}
	}
	return list
}

// withoutHints removes the tokens of hints, which can hold any word, as other comments can.
func withoutHints(tokens []token, ends []int) (keptTokens []token, keptEnds []int) {
	inHint := false
	for i, t := range tokens {
		switch {
		case t.key == "/*+":
			inHint = true
		case t.key == "*/":
			inHint = false
		case !inHint:
			keptTokens = append(keptTokens, t)
			keptEnds = append(keptEnds, ends[i])
		}
	}
	return keptTokens, keptEnds
}

// optionsByPos returns the options of all statements, by the position of their keys.
func optionsByPos(statements []Statement) map[Pos]Option {
	var all []Option
	for _, s := range statements {
		switch s := s.(type) {
		case *Option:
			all = append(all, *s)
		case *CreateTable:
			all = append(all, s.Options...)
			if s.Stored != nil {
				all = append(all, s.Stored.Catalog...)
			}
		case *View:
			all = append(all, s.Options...)
		case *Function:
			all = append(all, s.Options...)
		}
	}

	byPos := map[Pos]Option{}
	for _, o := range all {
		byPos[o.Pos] = o
	}
	return byPos
}

// shownStrings returns the indexes of the string tokens that hold no secret. An option is the three
// tokens 'key' = 'value', so its value is two tokens after its key.
func shownStrings(tokens []token, options map[Pos]Option, isPlain func(Option) bool) map[int]bool {
	shown := map[int]bool{}
	for i, t := range tokens {
		option, isKey := options[t.pos]
		switch {
		case isKey:
			shown[i] = optionKey.MatchString(option.Key)
			shown[i+2] = isPlain(option)
		case startsTime(tokens[:i]):
			shown[i] = timeLiteral.MatchString(t.text)
		}
	}
	return shown
}

// startsTime reports whether a string after the given tokens belongs to a time or an interval.
func startsTime(before []token) bool {
	last := len(before) - 1
	// A sign may stand before the string, as in INTERVAL -'5' MINUTE.
	if last > 0 && (before[last].key == "-" || before[last].key == "+") {
		return before[last-1].key == "INTERVAL"
	}
	return last >= 0 && timeKeywords[before[last].key]
}

// withoutComments reduces the text between two tokens to its line breaks and its last indentation.
func withoutComments(gap string) string {
	lastLine := gap[strings.LastIndexByte(gap, '\n')+1:]
	if strings.Trim(lastLine, " \t") != "" {
		lastLine = " "
	}
	return lineBreaks(gap) + lastLine
}

func lineBreaks(text string) string { return strings.Repeat("\n", strings.Count(text, "\n")) }
