package config

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// This file expands the aliases and merge keys of a YAML file, so that the rest of the package
// reads a plain tree. It limits the expansion, because nested aliases can make a small file huge.

const (
	// maxNodes and maxExpanded limit a file after alias expansion: its keys and values, and the
	// bytes of their text.
	maxNodes    = 200_000
	maxExpanded = 4 * maxFile
	// maxDepth limits nesting, including merges. It also ends the expansion of circular aliases.
	maxDepth = 64
	// extensionPrefix starts the top-level keys that are ignored. They hold anchors.
	extensionPrefix = "x-"
	// mergeKey is the YAML key that inserts the entries of other mappings.
	mergeKey = "<<"
)

// standardTags are the explicit tags that are accepted. They do not change the text of a value.
var standardTags = []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!map", "!!seq", "!!merge"}

// flattener copies a YAML tree without aliases, merge keys and x- sections. The copies keep the
// positions of the originals.
type flattener struct {
	doc *document
	// nodes and bytes count the work so far.
	nodes, bytes int
	// exceeded is true once a limit has been reported. Nothing more is expanded then.
	exceeded bool
	// checked holds the nodes whose tags have been checked.
	checked map[*yaml.Node]bool
	// text is the source with LF line ends, lineStarts the offsets of its lines, and cursor the
	// position that sourceAt found last.
	text       string
	lineStarts []int
	cursor     struct{ line, column, offset int }
}

// flatten returns the flattened copy of the file's top-level mapping, or nil if the file has a YAML
// tag that checkTag refuses, has an invalid merge, or exceeds a limit.
func (d *document) flatten(root *yaml.Node) *yaml.Node {
	f := flattener{doc: d, checked: map[*yaml.Node]bool{}, text: strings.Join(d.raw, "\n")}
	offset := 0
	for _, line := range d.raw {
		f.lineStarts = append(f.lineStarts, offset)
		offset += len(line) + 1
	}
	if flat := f.copy(root, "", 0); len(d.faults) == 0 {
		return flat
	}
	return nil
}

// admit counts a node and reports whether the file is still within the limits.
func (f *flattener) admit(n *yaml.Node, depth int) bool {
	f.nodes, f.bytes = f.nodes+1, f.bytes+len(n.Value)
	switch {
	case f.exceeded:
	case depth > maxDepth:
		f.doc.fault(n, "", "nesting is deeper than %d levels; check for an alias inside its own anchor", maxDepth)
	case f.nodes > maxNodes || f.bytes > maxExpanded:
		f.doc.fault(n, "", "with its aliases expanded, the file exceeds %d keys and values or %s",
			maxNodes, Size(maxExpanded))
	default:
		return true
	}
	f.exceeded = true
	return false
}

// resolve returns the node that an alias refers to, and any other node unchanged.
func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// copy returns a deep copy of n with aliases resolved and merge keys expanded. It leaves out the x-
// keys of the top level, which is depth 0. path names n in errors. Once a limit is exceeded, the
// copy is incomplete.
func (f *flattener) copy(n *yaml.Node, path string, depth int) *yaml.Node {
	n = resolve(n)
	flat := &yaml.Node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value, Line: n.Line, Column: n.Column}
	if !f.admit(n, depth) {
		return flat
	}
	f.checkTag(n, path)
	if n.Kind != yaml.MappingNode {
		for _, item := range n.Content {
			flat.Content = append(flat.Content, f.copy(item, path, depth+1))
		}
		return flat
	}
	for _, e := range f.entries(n, path, depth) {
		if depth > 0 || !strings.HasPrefix(e.name, extensionPrefix) {
			flat.Content = append(flat.Content, f.copy(e.key, path, depth+1), f.copy(e.value, shortPath(path, e.name), depth+1))
		}
	}
	return flat
}

// shortPath appends a name to a path, for messages. It cuts a long path, because aliases can repeat
// a long name many times, and the paths would then take much memory.
func shortPath(path, name string) string {
	const longest = 256
	path = join(path, name)
	if len(path) > longest {
		return strings.ToValidUTF8(path[:longest], "")
	}
	return path
}

// entries returns the entries of a mapping, with merged entries in the place of the merge key.
// The mapping's own keys override merged keys, and earlier merges override later ones.
func (f *flattener) entries(n *yaml.Node, path string, depth int) []entry {
	taken := map[string]bool{}
	for i := 0; i < len(n.Content); i += 2 {
		if key := resolve(n.Content[i]); f.admit(key, depth) {
			taken[key.Value] = true
		}
	}
	var entries []entry
	for i := 0; i+1 < len(n.Content) && !f.exceeded; i += 2 {
		key, value := resolve(n.Content[i]), n.Content[i+1]
		if key.Tag != "!!merge" {
			entries = append(entries, entry{key.Value, key, value})
			continue
		}
		for _, source := range f.mergeSources(key, value, path, depth) {
			merged := slices.DeleteFunc(f.entries(source, path, depth+1), func(e entry) bool { return taken[e.name] })
			for _, e := range merged {
				taken[e.name] = true
			}
			entries = append(entries, merged...)
		}
	}
	return entries
}

// mergeSources returns the mappings that the value of a merge key names.
func (f *flattener) mergeSources(key, value *yaml.Node, path string, depth int) []*yaml.Node {
	items := []*yaml.Node{value}
	if list := resolve(value); list.Kind == yaml.SequenceNode {
		items = list.Content
	}
	var sources []*yaml.Node
	for _, item := range items {
		item = resolve(item)
		if !f.admit(item, depth) {
			return nil
		}
		if item.Kind != yaml.MappingNode {
			f.doc.fault(key, join(path, mergeKey),
				"holds %s, expected an alias of a section, such as *defaults, or a list of them", kind(item))
			return nil
		}
		f.checkTag(item, path)
		sources = append(sources, item)
	}
	return sources
}

// bareTag matches the non-specific tag "!" at the start of a node, after an optional anchor.
var bareTag = regexp.MustCompile(`^(&[\w-]+\s+(#.*\n\s*)*)?!`)

// checkTag refuses YAML tags other than standardTags. YAML reads a leading "!" as a tag and not as
// a negation, so `filter: ! deleted` would otherwise mean `filter: deleted`. The parser drops a
// bare "!" without a trace, so checkTag looks for it in the source text.
func (f *flattener) checkTag(n *yaml.Node, path string) {
	if f.checked[n] {
		return
	}
	f.checked[n] = true
	switch {
	case n.Style&yaml.TaggedStyle != 0:
		if !slices.Contains(standardTags, n.Tag) {
			f.doc.fault(n, path, "%s", tagAdvice)
		}
	case n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle == 0:
		// A block mapping starts where its first key starts, and that key is checked.
	case bareTag.MatchString(f.sourceAt(n)):
		f.doc.fault(n, path, "%s", tagAdvice)
	}
}

// sourceAt returns the source text from the start of n to the end of the file.
func (f *flattener) sourceAt(n *yaml.Node) string {
	if n.Line < 1 || n.Line > len(f.lineStarts) {
		return ""
	}
	// Columns count characters. A file in flow style may have all its nodes on one line, so the
	// position of the previous node is reused.
	at := &f.cursor
	if at.line != n.Line || at.column > n.Column {
		at.line, at.column, at.offset = n.Line, 1, f.lineStarts[n.Line-1]
	}
	for ; at.column < n.Column; at.column++ {
		_, size := utf8.DecodeRuneInString(f.text[at.offset:])
		at.offset += size
	}
	return f.text[at.offset:]
}
