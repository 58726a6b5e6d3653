package config

import (
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/topology"
)

// This file loads a pipeline for weir test, which runs the unit tests that users write for their
// pipelines. It holds no tests of this package.

// TestOptions say how LoadForTest changes a pipeline.
type TestOptions struct {
	// Verbs are the verbs that operators may use; nil stands for the built-in ones.
	Verbs *topology.Registry
	// StandIns names the functions that the test replaces, so that their services are not called.
	StandIns []string
	// View names a view of the script that the test observes. The pipeline is changed to also write
	// the rows of that view to a topic, from which the test reads them. It may be empty.
	View string
}

// LoadForTest prepares a pipeline file for weir test. A test connects to no real broker, store or
// destination, so the environment variables in their addresses need not be set.
func LoadForTest(file string, o TestOptions) (*Local, error) {
	text, err := readFile(file)
	if err != nil {
		return nil, err
	}
	d := newDocument(file)
	d.observedView = o.View
	d.parse(text)

	for path, value := range unusedAddresses {
		replaceUnset(d.root, path, value)
	}
	// The test replaces the functions in StandIns, so their services need no address either.
	for _, operator := range nodesAt(d.root, "operators.*") {
		for verb, path := range map[string]string{"apply": "apply.function", "call": "table_function.name"} {
			if name := nodesAt(operator, path); name != nil && slices.Contains(o.StandIns, name[0].Value) {
				replaceUnset(operator, verb+".url", unusedURL)
				replaceUnset(operator, verb+".socket", unusedPath)
			}
		}
	}
	return newLocal(d, o.Verbs)
}

const unusedURL, unusedPath = "https://unused.invalid", "/unused"

// unusedAddresses has placeholders for the addresses that no test uses, but that newLocal still
// validates. A placeholder replaces a reference to an unset variable, so that the validation passes.
var unusedAddresses = map[string]string{
	"kafka.brokers":          "unused.invalid:9092",
	"checkpoint.store":       "file://" + unusedPath,
	"state.dir":              unusedPath + "-state",
	"sources.*.fill.path":    unusedPath,
	"sinks.*.deliver.url":    unusedURL,
	"sinks.*.deliver.socket": unusedPath,
}

// replaceUnset assigns value to each key at path that refers to an unset variable. In a list, it
// does so for each entry. A malformed reference stays, so that it is still reported.
func replaceUnset(root *yaml.Node, path, value string) {
	for _, key := range nodesAt(root, path) {
		for _, n := range append([]*yaml.Node{key}, key.Content...) {
			if _, err := envref.Expand(n.Value); err != nil && !errors.Is(err, envref.ErrSyntax) {
				n.Value = value
			}
		}
	}
}

// nodesAt returns the values at a path below n, which may be nil. A * matches any name.
func nodesAt(n *yaml.Node, path string) (found []*yaml.Node) {
	if n == nil || n.Kind != yaml.MappingNode {
		return nil
	}

	name, rest, isNested := strings.Cut(path, ".")
	for pair := range slices.Chunk(n.Content, 2) {
		switch {
		case name != "*" && name != pair[0].Value:
		case isNested:
			found = append(found, nodesAt(pair[1], rest)...)
		default:
			found = append(found, pair[1])
		}
	}
	return found
}

// ScriptViews returns the names of the views of a script.
func (c *Config) ScriptViews() []string {
	if c.doc == nil || c.doc.script == nil {
		return nil
	}
	return slices.Clone(c.doc.script.pipeline.DeclaredViews)
}
