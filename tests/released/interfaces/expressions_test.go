package interfaces

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestExpressionsKeepTheirResults(t *testing.T) {
	requireResults(t, expressionsFile, documentedExpressions)
}

func TestSQLFunctionsKeepTheirResults(t *testing.T) { requireResults(t, sqlFile, documentedSQL) }

// results maps expressions to their values as JSON. Its file has an expression, a tab and the value
// on each line.
type results map[string]string

// changedIn returns a finding for each expression that has another value in current.
func (r results) changedIn(current results) (findings []string) {
	for _, expression := range slices.Sorted(maps.Keys(r)) {
		if before, now := r[expression], current[expression]; before != now {
			findings = append(findings, fmt.Sprintf("expression %s: changed from %s to %s", expression, before, now))
		}
	}
	return findings
}

// requireResults compares the values of the recorded expressions with the recorded ones. With
// -update, it first records the expressions that documented returns.
func requireResults(t *testing.T, file string, documented func(*testing.T) []string) {
	if *update {
		s := surface{}
		for expression, value := range evaluate(t, workingTree, documented(t)) {
			s.add("%s\t%s", expression, value)
		}
		writeFile(t, recordedPath(file), s.text())
	}

	stored := results{}
	for line := range recorded(t, file) {
		expression, value, _ := strings.Cut(line, "\t")
		stored[expression] = value
	}
	reject(t, stored.changedIn(evaluate(t, workingTree, slices.Sorted(maps.Keys(stored)))))
}

// These match a row of the pages on functions and on SQL functions, and capture the example.
var (
	functionExample = regexp.MustCompile("(?m)^\\| `\\w+\\(.* \\| `(.*)` is `.*` \\|$")
	sqlExample      = regexp.MustCompile("(?m)^\\| `.* \\| `(.*)` is `.*` \\|$")
)

// documentedExpressions returns testdata/expressions.txt, and the manual's example of each function.
func documentedExpressions(t *testing.T) []string {
	expressions := lines(readFile(t, testdata, "expressions.txt"))
	expressions = slices.DeleteFunc(expressions, func(line string) bool { return line[0] == '#' })

	text := page(t, "functions.md")
	examples := functionExample.FindAllStringSubmatch(text, -1)
	if rows := strings.Count(text, "\n| `"); rows == 0 || len(examples) != rows {
		t.Fatalf("found %d examples for %d functions", len(examples), rows)
	}
	for _, m := range examples {
		expressions = append(expressions, m[1])
	}
	return expressions
}

// documentedSQL returns the manual's example of each operator and function of SQL.
func documentedSQL(t *testing.T) (examples []string) {
	text, _, _ := strings.Cut(page(t, "sql-functions.md"), "\n## Differences from Flink")

	// The page escapes bars, and some of its examples read a column.
	runnable := strings.NewReplacer(`\|`, "|", "(id)", "(id::INT)", "(id,", "(id::INT,")
	for _, m := range sqlExample.FindAllStringSubmatch(text, -1) {
		examples = append(examples, fmt.Sprintf("sql(%q)", runnable.Replace(m[1])))
	}
	if rows := strings.Count(text, "` |\n"); rows == 0 || len(examples) != rows {
		t.Fatalf("found %d of %d examples", len(examples), rows)
	}
	return examples
}

func TestAChangedResultIsFound(t *testing.T) {
	stored := results{"1 + 1": "2", "2 + 2": "5"}
	got := stored.changedIn(evaluate(t, workingTree, []string{"1 + 1", "2 + 2"}))
	if want := []string{"expression 2 + 2: changed from 5 to 4"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// evaluate runs the expressions on one record with weir dev. The stored values depend on that record
// and on the two secrets.
func evaluate(t *testing.T, run program, expressions []string) results {
	t.Chdir(t.TempDir())
	t.Setenv("MASK_KEY", "key")
	writeFile(t, "mask.key", "key\n")
	writeFile(t, "in.jsonl",
		`{"key":"k","value":{"a":1.50,"id":7},"timestamp":"2026-01-31T00:00:00Z","headers":{"h":"v"}}`+"\n")
	pipeline := "version: 1\njob: expressions\nsources: {in: {topic: in, format: json}}\n" +
		"sinks: {out: {from: all, topic: out}}\n" +
		"operators:\n  all:\n    from: in\n    map:\n"
	for i, expression := range expressions {
		pipeline += fmt.Sprintf("      e%d: %q\n", i, expression)
	}
	writeFile(t, "pipeline.yaml", pipeline)

	var record struct{ Value string }
	must(t, json.Unmarshal(run(t, "dev", "pipeline.yaml", "--records", "in=in.jsonl", "--output", "json"), &record))
	var row map[string]json.RawMessage
	must(t, json.Unmarshal([]byte(record.Value), &row))
	if len(row) != len(expressions) {
		t.Fatalf("%d expressions give %s", len(expressions), record.Value)
	}

	values := results{}
	for i, expression := range expressions {
		values[expression] = string(row[fmt.Sprint("e", i)])
	}
	return values
}
