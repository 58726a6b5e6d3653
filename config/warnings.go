package config

import (
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/topology"
)

// warnings returns the likely mistakes that do not make the configuration invalid.
func (d *document) warnings(c *Config) []Fault {
	ofLookups, advice := d.ownRowWarnings(c)
	return slices.Concat(d.environmentWarnings(), c.tracingWarnings(), d.lint(c, nil), ofLookups, advice, d.tableWaits(c))
}

// tableWaits returns one warning if steps wait for a quiet source by default. A bounded run reads its
// input to the end, and so waits for none.
func (d *document) tableWaits(c *Config) []Fault {
	waits := c.Graph.DefaultWaits(func(string) bool { return c.ScriptBound() == "" })
	if len(waits.Operators) == 0 {
		return nil
	}
	return []Fault{d.locate(topology.Fault{Path: "operators." + waits.Operators[0], Message: waits.Text()})}
}

// IsAdvice reports whether one of c.Warnings only describes a default or an option without effect.
// A correct pipeline can have such a warning, so a job only logs it. Any other warning is also
// shown in the job's status.
func (c *Config) IsAdvice(warning Fault) bool {
	if c.doc == nil {
		return false
	}
	isOfScript := c.doc.script != nil && slices.Contains(c.doc.script.advice, warning)
	_, ofLookups := c.doc.ownRowWarnings(c)
	return isOfScript || slices.Contains(ofLookups, warning) || slices.Contains(c.doc.tableWaits(c), warning)
}

// lint returns the warnings about the file, its script and the expressions of c, in the order of
// the file. members lists, by source, the top-level members of sample JSON values. It may be nil.
func (d *document) lint(c *Config, members map[string][]string) []Fault {
	warnings := slices.Concat(d.ignored, d.scriptWarnings())
	// An operator without a line in the file comes from a SQL script.
	generated := func(operator string) bool { return d.lines[join("operators", operator)] == 0 }
	options := topology.LintOptions{Quoted: d.quoted, Written: d.written, Members: members, Generated: generated}
	found := slices.Concat(topology.Lint(c.Spec, c.Graph, options), computedTopics(c.Spec.Sinks), c.skippedNames())
	for _, w := range found {
		warnings = append(warnings, d.locate(w))
	}
	return inFileOrder(warnings)
}

// quoted reports whether the value at path is written in YAML quotes. The linter takes them as a
// sign that the user meant a string, as in "007", which an expression reads as a number. quoted is
// false for a value with a variable, because YAML often needs the quotes around ${NAME} anyway.
func (d *document) quoted(path string) bool {
	n := d.nodes[path]
	return n != nil && n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 && !envref.Pattern.MatchString(n.Value)
}

// written returns the value at path with its variables not yet replaced.
func (d *document) written(path string) string {
	if n := d.nodes[path]; n != nil {
		return n.Value
	}
	return ""
}

// environmentWarnings finds variables that would set a key if their underscores were doubled, such
// as WEIR_KAFKA_BROKERS. Other variables that start with WEIR_ belong to Kubernetes or to the user.
func (d *document) environmentWarnings() []Fault {
	single := func(name string) string { return strings.ReplaceAll(strings.ToUpper(name), "__", "_") }
	meant := map[string]string{}
	for _, name := range append(variables(Keys()), commandVariables()...) {
		meant[single(name)] = name
	}
	var warnings []Fault
	for _, e := range slices.Sorted(slices.Values(os.Environ())) {
		name, value, _ := strings.Cut(e, "=")
		right := meant[single(name)]
		// Do not warn if the name resembles no key, if the value is empty, if the correct variable
		// has the same value, or if the file reads this variable on purpose.
		if right == "" || value == "" || os.Getenv(right) == value || d.refersTo(name) {
			continue
		}
		warnings = append(warnings, Fault{
			Place: "environment", Key: name, Message: "is ignored; write " + right + ", with two underscores between the levels",
		})
	}
	return warnings
}

// refersTo reports whether a value in the file contains ${name} or ${name:default}.
func (d *document) refersTo(name string) bool {
	for _, n := range d.nodes {
		if strings.Contains(n.Value, "${"+name+"}") || strings.Contains(n.Value, "${"+name+":") {
			return true
		}
	}
	return false
}
