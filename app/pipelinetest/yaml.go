package pipelinetest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/nearest"
)

// The limits of a test file. maxNodes, maxText and maxDepth apply with all aliases expanded.
const (
	maxFile       = 4 << 20
	maxNodes      = 1_000_000
	maxText       = 64 << 20
	maxDepth      = 256
	maxRecords    = 10_000
	maxPartitions = 256
	maxFaults     = 50
)

const nullTag = "!!null"

// document reads YAML nodes and collects the errors in them.
type document struct {
	path   string
	faults []config.Fault
	// nodes and text count the YAML nodes and the bytes of their values, toward maxNodes and maxText.
	nodes, text int
}

// fault records an error in a line. It drops a repetition, as an alias can cause, and errors beyond
// maxFaults.
func (d *document) fault(line int, message string, args ...any) {
	f := config.Fault{Place: d.path, Line: line, Message: printable(fmt.Sprintf(message, args...))}
	if len(d.faults) < maxFaults && !slices.Contains(d.faults, f) {
		d.faults = append(d.faults, f)
	}
}

func (d *document) err() error {
	if len(d.faults) == 0 {
		return nil
	}
	slices.SortStableFunc(d.faults, func(a, b config.Fault) int { return a.Line - b.Line })
	return &config.InvalidError{Faults: d.faults}
}

// lines returns the lines of a file as UTF-8.
func (d *document) lines(data []byte) []string {
	if len(data) > maxFile {
		d.fault(1, "the file is larger than %s; split it", config.Size(maxFile))
		return nil
	}
	text, err := textfile.Decode(data)
	if err != nil {
		d.fault(1, "%v", err)
	}
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		if !utf8.ValidString(line) {
			d.fault(i+1, "the line is not valid UTF-8; save the file as UTF-8")
		} else if at := strings.IndexFunc(line, isControl); at >= 0 {
			r, _ := utf8.DecodeRuneInString(line[at:])
			d.fault(i+1, `the line contains the character %U; write it as \u%04x in double quotes`, r, r)
		}
	}
	return lines
}

// isControl reports whether YAML forbids r or counts it as a line break.
func isControl(r rune) bool {
	return unicode.IsControl(r) && r != '\t' || r == '\u2028' || r == '\u2029' || r == 0xfffe || r == 0xffff
}

// decode returns the content of the only YAML document, or nil after an error.
func (d *document) decode(lines []string) *yaml.Node {
	var top, more yaml.Node
	decoder := yaml.NewDecoder(bytes.NewBufferString(strings.Join(lines, "\n")))
	err := decoder.Decode(&top)
	if err == nil {
		err = decoder.Decode(&more)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		d.syntax(err, lines)
	case len(top.Content) == 0:
		d.fault(1, "the file is empty, expected the key tests")
	case len(more.Content) > 0 && more.Content[0].Tag != nullTag:
		d.fault(more.Line, "a second document begins here, expected one per file")
	case d.measure(top.Content[0], 0):
		return top.Content[0]
	}
	return nil
}

var syntaxLine = regexp.MustCompile(`^yaml: line (\d+): (.*)`)

// syntax reports an error of the YAML parser, whose line is available only in the error's text.
func (d *document) syntax(err error, lines []string) {
	line, message := 1, strings.TrimPrefix(err.Error(), "yaml: ")
	if m := syntaxLine.FindStringSubmatch(err.Error()); m != nil {
		line, _ = strconv.Atoi(m[1]) // digits only
		message = m[2]
	}
	// The parser may notice a mistake a line late, or report the line before it.
	for i := max(line-2, 0); i < min(line+1, len(lines)); i++ {
		if cause := syntaxCause(lines[i]); cause != "" {
			line, message = i+1, cause
			break
		}
	}
	d.fault(line, "invalid YAML: %s", message)
}

// syntaxCause returns a common mistake in a line that the parser's message does not name, or "".
func syntaxCause(line string) string {
	text := strings.TrimLeft(line, " -")
	if end := strings.IndexAny(text, `#"'`); end >= 0 {
		text = text[:end]
	}
	switch {
	case strings.HasPrefix(text, "\t"):
		return "the line is indented with a tab; indent with spaces"
	case strings.HasPrefix(text, "```"):
		return "the line is a Markdown code fence; remove it"
	case strings.Contains(text, "\u00a0"):
		return "the line contains a no-break space; replace it with an ordinary space"
	}
	return ""
}

var standardTags = []string{
	"", nullTag, "!!str", "!!int", "!!float", "!!bool", "!!timestamp", "!!map", "!!seq", "!!merge",
}

// measure reports whether n, with its aliases expanded, stays within the limits and has only standard
// tags. An alias that contains itself exceeds maxDepth, so later code never meets such a cycle.
func (d *document) measure(n *yaml.Node, depth int) bool {
	d.nodes, d.text = d.nodes+1, d.text+len(n.Value)
	switch {
	case depth > maxDepth:
		d.fault(n.Line, "values are nested more than %d levels deep, or an alias contains itself", maxDepth)
	case d.nodes > maxNodes || d.text > maxText:
		d.fault(n.Line, "with its aliases expanded, the file has more than %d values or %s; split it",
			maxNodes, config.Size(maxText))
	case !slices.Contains(standardTags, n.Tag):
		d.fault(n.Line, "the YAML tag %s is not supported; quote a value that starts with !", n.Tag)
	case n.Alias != nil:
		return d.measure(n.Alias, depth+1)
	default:
		return !slices.ContainsFunc(n.Content, func(child *yaml.Node) bool { return !d.measure(child, depth+1) })
	}
	return false
}

func resolve(n *yaml.Node) *yaml.Node {
	if n.Alias != nil {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return resolve(n).Tag == nullTag }

// entry is a key of a mapping with its value. The zero entry stands for an absent key.
type entry struct {
	name       string
	key, value *yaml.Node
}

func (e entry) given() bool { return e.key != nil }

// entries returns the keys of a mapping in order, followed by those that YAML's merge key << brings
// in and that the mapping does not have itself. Null is an empty mapping. The parameter what is
// the name of the mapping in error messages.
func (d *document) entries(n *yaml.Node, what string) (list []entry) {
	mapping := resolve(n)
	if mapping.Kind != yaml.MappingNode {
		if !isNull(n) {
			d.fault(n.Line, "%s must be a mapping of keys to values", what)
		}
		return nil
	}
	var merged []entry
	seen := map[string]bool{}
	for pair := range slices.Chunk(mapping.Content, 2) {
		switch e := (entry{resolve(pair[0]).Value, pair[0], pair[1]}); {
		case e.key.Tag == "!!merge":
			merged = append(merged, d.mergedEntries(e.value, "the value of <<")...)
		case resolve(e.key).Kind != yaml.ScalarNode:
			d.fault(e.key.Line, "a key in %s is a list or a mapping, expected a name", what)
		case seen[e.name]:
			d.fault(e.key.Line, "%s appears twice in %s, expected once", quote(e.name), what)
		default:
			list, seen[e.name] = append(list, e), true
		}
	}
	for _, e := range merged {
		if !seen[e.name] {
			list, seen[e.name] = append(list, e), true
		}
	}
	return list
}

// mergedEntries returns the entries of a mapping or of a list of mappings.
func (d *document) mergedEntries(n *yaml.Node, what string) (list []entry) {
	if resolve(n).Kind != yaml.SequenceNode {
		return d.entries(n, what)
	}
	for _, item := range resolve(n).Content {
		list = append(list, d.entries(item, what)...)
	}
	return list
}

// fields returns the entries of a mapping with fixed keys. It ignores keys that start with x-.
// Users can keep YAML anchors under those.
func (d *document) fields(n *yaml.Node, what string, known ...string) map[string]entry {
	fields := map[string]entry{}
	for _, e := range d.entries(n, what) {
		if slices.Contains(known, e.name) {
			fields[e.name] = e
		} else if !strings.HasPrefix(e.name, "x-") {
			d.unknown(e, "a key of "+what, known)
		}
	}
	return fields
}

func (d *document) unknown(e entry, what string, known []string) {
	name := clip.Middle(e.name, 80)
	d.fault(e.key.Line, "%q is not %s%s (expected %s)", name, what, nearest.Hint(name, known), strings.Join(known, ", "))
}

// items returns the items of a list. Null is an empty list.
func (d *document) items(e entry) []*yaml.Node {
	if n := resolve(e.value); n.Kind == yaml.SequenceNode {
		return n.Content
	}
	if !isNull(e.value) {
		d.fault(e.key.Line, "%s must be a list, with a dash before each item", e.name)
	}
	return nil
}

// scalar returns the text of a single value, and reports whether e has one.
func (d *document) scalar(e entry) (string, bool) {
	if !e.given() {
		return "", false
	}
	n := resolve(e.value)
	if n.Kind != yaml.ScalarNode || isNull(n) {
		d.fault(e.key.Line, "%s must be a single value", e.name)
		return "", false
	}
	return n.Value, true
}

// integer reads a number in the range [least, most]. It returns least for an absent key and after a
// fault. advice is appended to the message of that fault.
func (d *document) integer(e entry, least, most int32, advice string) int32 {
	text, ok := d.scalar(e)
	n, err := strconv.ParseInt(text, 10, 32)
	if ok && (err != nil || int32(n) < least || int32(n) > most) {
		d.fault(e.key.Line, "%s: %s is not an integer from %d to %d%s", e.name, quote(text), least, most, advice)
		return least
	}
	return max(int32(n), least)
}

func quote(text string) string { return strconv.Quote(clip.Middle(text, 80)) }

// printable replaces control characters and invalid UTF-8 by Go's escapes.
func printable(text string) string {
	var b strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		// RuneError with a size of 1 is an invalid byte, and not the character U+FFFD itself.
		if isControl(r) || r == utf8.RuneError && size == 1 {
			b.WriteString(strings.Trim(strconv.QuoteToASCII(text[:size]), `"`))
		} else {
			b.WriteString(text[:size])
		}
		text = text[size:]
	}
	return b.String()
}
