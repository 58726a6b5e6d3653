package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/formats/textfile"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology"
)

// document is a parsed pipeline file: its nodes by key, and the validation errors found so far.
type document struct {
	// clusters are the entries of kafka_clusters that have valid names.
	clusters []entry
	// name is the path of the file, for messages and as the base of relative paths.
	name string
	// raw holds the lines of the file.
	raw []string
	// root is the top-level mapping without aliases, merge keys and x- sections.
	root *yaml.Node
	// nodes has the YAML value of each key that was read, by path. lines has the line of the key
	// itself.
	nodes map[string]*yaml.Node
	lines map[string]int
	// faults are the validation errors so far.
	faults []Fault
	// ignored has a warning for each property of a Java Kafka client that has no effect in Weir.
	ignored []Fault
	// unresolved holds the errors that another machine may not have: unset variables, unreadable
	// files, and settings that do not fit together but that the environment could complete.
	unresolved []Fault
	// unsetSecrets are the paths of the values that were left out because a variable is not set:
	// entries of secret mappings, and the addresses of destinations and lookups.
	unsetSecrets []string
	// scriptVariables is the argument of ParseLowered.
	scriptVariables envref.Variables
	// oddNames are the field names in the file that are not identifiers, such as user-id.
	oddNames []string
	// local is true for a trial run. The document then ignores the environment variables that would
	// override the deployment settings, which LoadLocal leaves out.
	local bool
	// pipelineOnly tolerates errors in the settings that do not shape the pipeline.
	pipelineOnly bool
	// bounded is true for a run with --until.
	bounded bool
	// verbs are the verbs that operators may use.
	verbs *topology.Registry
	// ownSections caches the result of the method document.sections if verbs is not nil.
	ownSections map[string][]property
	// skipSecrets is for a command that processes no records. The secrets that expressions refer to
	// are then not read.
	skipSecrets bool
	// network is nil except in Weir's own tests.
	network tcp.Network
	// observedView names a view whose rows a test reads from a topic. It may be empty.
	observedView string
	// script is nil for a pipeline without SQL.
	script *script
}

// maxFile bounds the size of a pipeline file.
const maxFile = 4 << 20

func newDocument(name string) *document {
	return &document{name: name, nodes: map[string]*yaml.Node{}, lines: map[string]int{}}
}

// parseDocument reads YAML, or a SQL script. After an error in the encoding or the syntax, the root is nil.
func parseDocument(name string, data []byte) *document {
	d := newDocument(name)
	d.parse(data)
	return d
}

// parse sets d.root from the content of the file. The name of the file decides whether that is a
// SQL script or YAML. YAML is flattened (see tree.go), and merged with the script that it includes.
func (d *document) parse(data []byte) {
	if len(data) > maxFile {
		d.fault(nil, "", "the file is larger than %s", Size(maxFile))
		return
	}
	text, err := textfile.Decode(data)
	if err != nil {
		d.fault(nil, "", "%v", err)
		return
	}
	if textfile.IsSQL(d.name) {
		d.root = d.lowerScript(&script{name: d.name, text: syntax.Source(text)}, nil)
		return
	}
	d.raw = yamlBreak.Split(string(text), -1)
	if !d.checkCharacters() {
		return
	}
	switch root := d.decode(text); {
	case root == nil:
	case root.Kind != yaml.MappingNode:
		d.fault(root, "", "the file holds %s, expected keys such as job, sources and sinks", kind(root))
	default:
		d.root = d.includeScript(d.flatten(root))
	}
}

// decode returns the content of the file's only YAML document, or nil after an error.
func (d *document) decode(text []byte) *yaml.Node {
	var top, more yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	if err := decoder.Decode(&top); err != nil && !errors.Is(err, io.EOF) {
		d.syntax(err)
		return nil
	}
	switch err := decoder.Decode(&more); {
	case err == nil && more.Content[0].Tag != "!!null": // a final "---" starts an empty document
		d.fault(&more, "", "a second document begins here, expected one pipeline per file")
		return nil
	case err != nil && !errors.Is(err, io.EOF):
		d.syntax(err)
		return nil
	}
	if top.Kind != yaml.DocumentNode || len(top.Content) == 0 {
		d.fault(nil, "", "the file is empty, expected a pipeline; weir init writes one to start from")
		return nil
	}
	return top.Content[0]
}

// markUnresolved adds the errors from index first onward to d.unresolved.
func (d *document) markUnresolved(first int) {
	d.unresolved = append(d.unresolved, d.faults[first:]...)
}

// fault adds a validation error about key at the line of n, or at line 1 if n is nil. If the key
// comes from a SQL script, the error points into the script instead.
func (d *document) fault(n *yaml.Node, key, message string, args ...any) {
	f := Fault{Place: d.name, Line: 1, Key: key, Message: fmt.Sprintf(message, args...)}
	if n != nil {
		f.Line = n.Line
	}
	d.faults = append(d.faults, d.inScript(f))
}

// kind names what a node holds.
func kind(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a section"
	case yaml.SequenceNode:
		return "a list"
	}
	if n.Tag == "!!null" {
		return "nothing"
	}
	return "a single value"
}

// entry is one key of a section with its value.
type entry struct {
	name  string
	key   *yaml.Node
	value *yaml.Node
}

// section returns the entries of the mapping n at path, in order, and records them in d.nodes and
// d.lines. A null value is an empty section. It reports duplicate keys as errors.
func (d *document) section(n *yaml.Node, path string) []entry {
	if n.Tag == "!!null" {
		return nil
	}
	if n.Kind != yaml.MappingNode {
		d.fault(n, path, "holds %s, expected a section of keys", kind(n))
		return nil
	}
	var entries []entry
	seen := map[string]bool{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		e := entry{name: n.Content[i].Value, key: n.Content[i], value: n.Content[i+1]}
		at := join(path, e.name)
		if seen[e.name] {
			d.fault(e.key, at, "appears twice, expected once")
			continue
		}
		seen[e.name] = true
		d.nodes[at], d.lines[at] = e.value, e.key.Line
		entries = append(entries, e)
	}
	return entries
}

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

var hasOddSpace = regexp.MustCompile(oddSpace)

// unknown reports a key that is not among the known ones.
func (d *document) unknown(e entry, path string, known []string) {
	// Without a space after the colon, as in {url:postgres://u:secret@db}, YAML takes the value for
	// a part of the key. The error shows only the text before the colon, since the rest may be
	// secret.
	if name, _, glued := strings.Cut(e.name, ":"); glued && !hasOddSpace.MatchString(e.name) {
		d.fault(e.key, join(path, name), "unknown key, because no space follows the colon")
		return
	}
	hint := nearest.Hint(e.name, known)
	switch {
	case hasOddSpace.MatchString(e.name):
		hint = ": it contains " + oddSpaceAdvice
	case hint == "":
		hint = " (expected " + strings.Join(known, ", ") + ")"
	}
	d.fault(e.key, join(path, e.name), "unknown key%s", hint)
}

// text returns the scalar n with its ${NAME} variables replaced. After reporting an error it
// returns false. An unset variable counts as unresolved, and a malformed reference does not.
func (d *document) text(n *yaml.Node, path string) (string, bool) {
	if n.Kind != yaml.ScalarNode || n.Tag == "!!null" {
		d.fault(n, path, "holds %s, expected a single value", kind(n))
		return "", false
	}
	text, err := envref.Expand(n.Value)
	if err != nil {
		d.fault(n, path, "%v", err)
		if !errors.Is(err, envref.ErrSyntax) {
			d.markUnresolved(len(d.faults) - 1)
		}
		return "", false
	}
	return text, true
}

// texts returns the entries of a list; a single value is a list of one. It returns false if it has
// reported an error for any entry.
func (d *document) texts(n *yaml.Node, path string) ([]string, bool) {
	if n.Kind != yaml.SequenceNode {
		text, ok := d.text(n, path)
		return []string{text}, ok
	}
	var list []string
	all := true
	for i, item := range n.Content {
		at := fmt.Sprintf("%s[%d]", path, i)
		d.nodes[at], d.lines[at] = item, item.Line
		text, ok := d.text(item, at)
		list, all = append(list, text), all && ok
	}
	return list, all
}
