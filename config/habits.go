package config

import (
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/topology"
)

// This file has the advice for what people write out of habit from SQL, YAML or other tools.

var stringLiteral = regexp.MustCompile("\"(?:[^\"\\\\]|\\\\.)*\"|'(?:[^'\\\\]|\\\\.)*'|`[^`]*`")

// sqlHabits pairs SQL syntax with the way to write it in an expression.
var sqlHabits = []struct {
	pattern *regexp.Regexp
	advice  string
}{
	{regexp.MustCompile(`(?i)\bcase\s+when\b`), "CONDITION ? A : B for CASE WHEN"},
	{regexp.MustCompile(`(?i)\sis\s+not\s+null\b`), "!= nil for IS NOT NULL"},
	{regexp.MustCompile(`(?i)\sis\s+null\b`), "== nil for IS NULL"},
	{regexp.MustCompile(`(?i)\sbetween\s.*\sand\s`), "x >= A and x <= B for BETWEEN"},
	{regexp.MustCompile(`(?i)\slike\s+""`), "contains, startsWith, endsWith or matches for LIKE"},
	{regexp.MustCompile(`(?i)\sin\s*\([^()]*,`), "in [A, B] for IN (A, B)"},
	{regexp.MustCompile(`(?i)(^|[^\w.])null\b`), "nil for null"},
	{regexp.MustCompile(`<>`), "!= for <>"},
	{regexp.MustCompile(`(^|[^=!<>])=($|[^=])`), "== to compare"},
	{regexp.MustCompile(`(^|[\s()])(AND|OR|NOT|IN)[\s(\[]`), "AND, OR, NOT and IN in lower case"},
}

// letBinding finds the only place at which a single = is valid.
var letBinding = regexp.MustCompile(`\blet\s+\w+\s*=`)

// sqlAdvice returns the fixes for the SQL in an expression that does not compile, or "". It first
// blanks string literals and let bindings, whose text would match by accident. It also removes each
// match, so that IS NULL is not reported again as null.
func sqlAdvice(source string) string {
	code := letBinding.ReplaceAllString(stringLiteral.ReplaceAllString(source, `""`), "")
	var fixes []string
	for _, habit := range sqlHabits {
		if habit.pattern.MatchString(code) {
			fixes = append(fixes, habit.advice)
			code = habit.pattern.ReplaceAllString(code, " ")
		}
	}
	if fixes == nil {
		return ""
	}
	return "; expressions are not SQL: write " + strings.Join(fixes, "; ")
}

// listKey reports a key of several fields that is written as a YAML list, and returns the expression
// that is meant. It returns "" for any other value.
func (d *document) listKey(n *yaml.Node, path string) (expression string) {
	// A key named key is the expression of a record's key, except in a tls section, where it is a
	// file.
	ofRecords := strings.HasSuffix(path, ".key") && !strings.HasSuffix(path, ".tls.key")
	if n.Kind != yaml.SequenceNode || !ofRecords {
		return ""
	}
	var fields []string
	for _, item := range n.Content {
		if item.Kind != yaml.ScalarNode {
			return ""
		}
		fields = append(fields, item.Value)
	}
	expression = "[" + strings.Join(fields, ", ") + "]"
	d.fault(n, path, "holds a YAML list, expected an expression; for a key of several fields, add quotes: key: '%s'",
		strings.ReplaceAll(expression, "'", "''"))
	return expression
}

// fieldPath matches a valid topic name that is probably meant as an expression.
var fieldPath = regexp.MustCompile(`^(value|headers)(\.\w+)+$`)

// computedTopics returns a warning for each sink whose topic looks like an expression.
func computedTopics(sinks []topology.SinkSpec) (warnings []topology.Fault) {
	for _, s := range sinks {
		if fieldPath.MatchString(s.Topic) {
			warnings = append(warnings, topology.Fault{Path: "sinks." + s.Name + ".topic", Message: fmt.Sprintf(
				"is a name and not an expression, so all records go to a topic called %s; "+
					"to choose a topic by a field, write topic_from: %[1]s and list the possible names in topics", s.Topic)})
		}
	}
	return warnings
}
