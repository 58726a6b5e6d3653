package render

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// Paragraphs joins the lines of each paragraph of text, and wraps them again at width. An indented
// line is not joined, and is wrapped as in Columns. A line that starts with a flag such as --json
// is not joined to a finished sentence before it.
func Paragraphs(text string, width int) string {
	var lines []string
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		if last := len(lines) - 1; last >= 0 && continuesProse(lines[last], line) {
			lines[last] += " " + line
		} else {
			lines = append(lines, line)
		}
	}
	return Columns(strings.Join(lines, "\n"), width)
}

// continuesProse reports whether line continues the paragraph of the line before it. An indented or
// empty line does not, nor does a flag that follows a finished sentence.
func continuesProse(before, line string) bool {
	isProse := func(l string) bool { return l != "" && l[0] != ' ' && l[0] != '\t' }
	describesFlag := strings.HasSuffix(before, ".") && strings.HasPrefix(line, "--")
	return isProse(before) && isProse(line) && !describesFlag
}

// firstColumn matches an indentation, and a term that two or more spaces set off from its description.
var firstColumn = regexp.MustCompile(`^( +\S.*?  +|\s*)`)

// Columns wraps each line of a list at width. If a line has a term and its description, the
// continuation lines are indented to where the description starts. The result is empty for a blank
// text.
func Columns(text string, width int) (wrapped string) {
	for line := range strings.Lines(strings.TrimRight(text, " \n")) {
		line = strings.TrimSuffix(line, "\n")
		head := firstColumn.FindString(line)
		words := strings.Fields(line[len(head):])
		if strings.HasPrefix(head, "\t") { // a shell command (weir completion), which wrapping would break
			wrapped += line + "\n"
			continue
		}
		wrapped += strings.Join(fillLines(head, words, len(head), width), "\n") + "\n"
	}
	return wrapped
}

// shellWord matches an argument of a command, with any spaces in its quotes.
var shellWord = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)

// Commands indents shell commands, one on each line, and continues the long ones after a backslash.
func Commands(text string, width int) (wrapped string) {
	const continued, indent = ` \`, 4
	for line := range strings.Lines(text) {
		lines := fillLines("  ", shellWord.FindAllString(line, -1), indent, width-len(continued))
		wrapped += strings.Join(lines, continued+"\n") + "\n"
	}
	return wrapped
}

// fillLines puts words after head, and on further lines after indent spaces. It splits no word.
func fillLines(head string, words []string, indent, width int) (lines []string) {
	line, gap := head, ""
	for _, word := range words {
		if gap != "" && utf8.RuneCountInString(line+gap+word) > width {
			lines = append(lines, line)
			line, gap = strings.Repeat(" ", indent), ""
		}
		line, gap = line+gap+word, " "
	}
	return append(lines, line)
}
