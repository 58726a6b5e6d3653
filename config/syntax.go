package config

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file turns the errors of the YAML parser into messages that name the line and the likely
// cause.

// yamlBreak matches what the YAML parser counts as a line break.
var yamlBreak = regexp.MustCompile("\r\n|[\n\r\u0085\u2028\u2029]")

// checkCharacters adds an error and returns false at the first line with invalid UTF-8 or a control
// character. The YAML parser refuses those too, but names no line.
func (d *document) checkCharacters() bool {
	for i, line := range d.raw {
		var problem string
		control := strings.IndexFunc(line, func(r rune) bool { return unicode.IsControl(r) && r != '\t' })
		switch {
		case !utf8.ValidString(line):
			problem = "the line is not valid UTF-8; the file may be in Latin-1 or Windows-1252: save it as UTF-8"
		case control >= 0:
			r, _ := utf8.DecodeRuneInString(line[control:])
			problem = fmt.Sprintf("the line contains the control character %U; remove it", r)
		default:
			continue
		}
		d.faults = append(d.faults, Fault{Place: d.name, Line: i + 1, Message: problem})
		return false
	}
	return true
}

// yamlLine splits an error of the parser into its line number, which may be missing, and its
// message.
var yamlLine = regexp.MustCompile(`^yaml: (?:line (\d+): )?(?s:(.*))$`)

// syntax reports an error of the YAML parser, whose line is available only in the error's text.
func (d *document) syntax(err error) {
	f := Fault{Place: d.name, Line: 1, Message: err.Error()}
	if m := yamlLine.FindStringSubmatch(err.Error()); m != nil {
		f.Message = m[2]
		if n, err := strconv.Atoi(m[1]); err == nil {
			f.Line = n
		}
	}
	if line, cause := d.syntaxCause(f.Line); cause != "" {
		f.Line, f.Message = line, cause+" ("+f.Message+")"
	}
	f.Message = "invalid YAML: " + f.Message
	d.faults = append(d.faults, f)
}

const (
	tagAdvice = `YAML reads a leading ! as a tag and drops it; quote the value, as in "!deleted"`
	// oddSpace is a character class of the spaces that YAML takes for ordinary characters.
	oddSpace       = `[\x{a0}\x{2000}-\x{200b}\x{202f}\x{3000}\x{feff}]`
	oddSpaceAdvice = "a no-break space or a similar character, as in text copied from a web page; " +
		"replace it with an ordinary space"
)

// syntaxCauses are common mistakes for which the parser's own message does not name the cause.
var syntaxCauses = []struct {
	line  *regexp.Regexp
	cause string
}{
	{regexp.MustCompile(`^ *\t`), "the line is indented with a tab; indent with spaces"},
	{regexp.MustCompile(`^ *-\t`), "a tab follows the dash; use a space"},
	{regexp.MustCompile("^ *```"), "the line is a Markdown code fence; remove it"},
	{regexp.MustCompile(`^[^#"']*` + oddSpace), "the line contains " + oddSpaceAdvice},
	{regexp.MustCompile(`^[^#"']*:\s+!`), tagAdvice},
	{regexp.MustCompile(`^([^#"']*[\s{,])?@`), `a name or value starts with @; quote it, as in "@timestamp"`},
	{regexp.MustCompile(`^[^#"']*:\s[^"'].*\?.*:\s`), "the value contains a colon and a space; quote the whole value"},
}

// syntaxCause looks for a common mistake near the line that the parser reported, and returns its
// line. The parser may report the start of the previous value or notice a mistake one line late,
// so the search includes the next and the previous line with content.
func (d *document) syntaxCause(reported int) (line int, cause string) {
	for _, line := range []int{reported, d.contentLine(reported, +1), d.contentLine(reported, -1)} {
		for _, c := range syntaxCauses {
			if line >= 1 && line <= len(d.raw) && c.line.MatchString(d.raw[line-1]) {
				return line, c.cause
			}
		}
	}
	return 0, ""
}

// contentLine returns the nearest line in the direction of step that is neither empty nor a
// comment, or 0 if there is none.
func (d *document) contentLine(from, step int) int {
	for line := from + step; line >= 1 && line <= len(d.raw); line += step {
		if text := strings.TrimLeft(d.raw[line-1], " "); text != "" && text[0] != '#' {
			return line
		}
	}
	return 0
}
