package httpapi

import (
	"encoding/json"
	"errors"
	"regexp"
	"strings"
)

var placeholder = regexp.MustCompile(`\{\{([^{}]+)\}\}`)

// Template is a text with placeholders such as {{id}}. The zero value is an empty text.
type Template struct {
	// Names has the name of each placeholder, in order. A name may repeat.
	Names []string
	// literals has the text before each placeholder, and then the text after the last one.
	literals []string
}

func parseTemplate(text string) (t Template) {
	end := 0
	for _, m := range placeholder.FindAllStringSubmatchIndex(text, -1) {
		t.literals, t.Names = append(t.literals, text[end:m[0]]), append(t.Names, text[m[2]:m[3]])
		end = m[1]
	}
	t.literals = append(t.literals, text[end:])
	return t
}

// Fill returns the text, with value(i) in place of the placeholder Names[i].
func (t *Template) Fill(value func(i int) string) string {
	var b strings.Builder
	for i, literal := range t.literals {
		b.WriteString(literal)
		if i < len(t.Names) {
			b.WriteString(value(i))
		}
	}
	return b.String()
}

func (t *Template) fillAll(value string) string { return t.Fill(func(int) string { return value }) }

// ParseBody parses JSON in which each placeholder stands for a whole value. Its error does not quote
// the text, which may hold a secret.
func ParseBody(text string) (Template, error) {
	t := parseTemplate(text)
	// Only the place of a whole value takes both a string and a number.
	if !json.Valid([]byte(t.fillAll(`"x"`))) || !json.Valid([]byte(t.fillAll("1"))) {
		return Template{}, errors.New(`is not JSON with placeholders for whole values, expected a text such as ` +
			`{"id": {{id}}}, without quotes around the placeholder`)
	}
	return t, nil
}
