package config

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

const reachFile = "testdata/reach/pipeline.yaml"

// reachSinks has a sink for each built-in destination.
const reachSinks = "../topology/internal/destinations/*/testdata/sink.yaml"

const reachScript = `sql: |
  CREATE TABLE events (n BIGINT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
    WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json', 'weir.on_late' = 'drop');
  CREATE TABLE rows WITH ('connector' = 'pipeline') AS SELECT n FROM events;
  CREATE TABLE totals (n BIGINT PRIMARY KEY) WITH ('connector' = 'pipeline');
  INSERT INTO totals SELECT n FROM events GROUP BY n;
  CREATE TABLE results (n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'results', 'format' = 'json');
`

// reachItems has the keys of each source, operator or sink by its name.
type reachItems map[string]map[string]any

// expectKey demands an item with a key, and with the value unless that is empty.
func (items reachItems) expectKey(t *testing.T, section, key, value string) {
	for _, item := range items {
		if given, ok := item[key]; ok && (value == "" || given == value) {
			return
		}
	}
	t.Errorf("nothing shows that a SQL job reaches %s.*.%s %s; use it in %s or %s", section, key, value,
		reachFile, reachSinks)
}

// reachPipeline returns reachFile, whose last section is sinks, followed by reachSinks.
func reachPipeline() ([]byte, error) {
	text, err := os.ReadFile(reachFile)
	if err != nil {
		return nil, err
	}

	names, _ := filepath.Glob(reachSinks) // the pattern is valid
	for _, name := range names {
		sink, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(sink)) {
			text = append(text, "  "+line...)
		}
	}
	return text, nil
}

func TestSQLReachesAllOfYAML(t *testing.T) {
	var file struct{ Sources, Operators, Sinks reachItems }
	text, err := reachPipeline()
	if err := errors.Join(err, yaml.Unmarshal(text, &file)); err != nil {
		t.Fatal(err)
	}

	verbs := reachVerbs(t)
	for _, v := range verbs.Verbs() {
		file.Operators.expectKey(t, "operators", v.Name, "")
	}
	for section, items := range map[string]reachItems{"sources": file.Sources, "sinks": file.Sinks} {
		for _, p := range sections(verbs)[section] {
			items.expectKey(t, section, p.Name, "")
		}
		for _, format := range topology.FormatNames() {
			items.expectKey(t, section, "format", format)
		}
	}

	script := reachScript
	for _, items := range []reachItems{file.Sources, file.Operators} {
		for name := range items {
			if !strings.Contains(string(text), "from: "+name+",") && !strings.Contains(string(text), "with: "+name+",") {
				script += fmt.Sprintf("  CREATE TABLE from_%s (n BIGINT) WITH ('connector' = 'pipeline', 'stream' = '%[1]s');"+
					" INSERT INTO results SELECT n + 1 FROM from_%[1]s;\n", name)
			}
		}
	}
	if _, err := ParseWith(reachFile, append(text, script...), verbs); err != nil {
		t.Error(err)
	}
}

// reachVerbs has a function and a destination called own, which never run.
func reachVerbs(t *testing.T) *topology.Registry {
	open := func(context.Context, map[string]string) (custom.Destination, error) {
		return nil, errors.ErrUnsupported
	}

	verbs, err := new(topology.Registry).
		WithFunctions(invoke.Function{Name: "own", New: func() invoke.Func { return nil }})
	if err == nil {
		verbs, err = verbs.WithDestinations(custom.Kind{Name: "own", Open: open})
	}
	if err != nil {
		t.Fatal(err)
	}
	return verbs
}

// everyKey returns a mapping with a value for each of the keys, at every depth.
func everyKey(keys []property) string {
	var entries []string
	for _, p := range keys {
		value := "x"
		if p.Keys != nil {
			value = everyKey(p.Keys)
		} else if p.Form == verb.Map {
			value = "{x: x}"
		}
		entries = append(entries, p.Name+": "+value)
	}
	return "{" + strings.Join(entries, ", ") + "}"
}

func TestAScriptChangesNoKeyOfItsFile(t *testing.T) {
	text := "version: 1\njob: a\n"
	for section, keys := range sections(nil) {
		text += fmt.Sprintf("%s: {own_%[1]s: %s}\n", section, everyKey(keys))
	}

	first := func(text string) []any {
		d := parseDocument("p.yaml", []byte(text))
		spec := d.pipeline(d.section(d.root, ""))
		return []any{spec.Sources[0], spec.Operators[0], spec.Sinks[0]}
	}
	if got, want := first(text+reachScript), first(text); !reflect.DeepEqual(got, want) {
		t.Errorf("beside a script, the file gives\n%v, want\n%v", got, want)
	}
}

func TestErrorsOfAMixedFileHaveItsLines(t *testing.T) {
	const text = "version: 1\njob: a\n" + reachScript + `  CREATE TABLE large (n BIGINT) WITH ('connector' = 'pipeline');
  INSERT INTO results SELECT n + 1 FROM large;
operators:
  large: {from: rows, filter: n > 9}
sinks:
  all: {from: totals, topic: all}
`
	for _, c := range [][3]string{
		{"n + 1", "m + 1", "p.yaml:11:30: unknown column m"},
		{"n > 9", "m > 9", "p.yaml:13:31: operators.large.filter: "},
		{"filter: n > 9", "aggregate: {n: count()}", "p.yaml:13: operators.large.key: is missing"},
		{"filter: n > 9", "map: {m: n}", "p.yaml:11:32: unknown field n"},
		{", topic: all", "", "p.yaml:15: sinks.all"},
		{"large: {", "larg: {", "p.yaml:10:16: "},
		{"large: {", "rows: {", "p.yaml:13: operators.rows: the script has that name too, at p.yaml:6"},
		{"'drop'", "'dorp'", "p.yaml:5:73: sources.events.on_late: "},
		{"sql: |", "sql: >", "p.yaml:3: sql: names no readable file; for the text of a script, write sql: |"},
	} {
		for _, lineEnd := range []string{"\n", "\r\n"} {
			_, err := Parse("p.yaml", []byte(strings.NewReplacer(c[0], c[1], "\n", lineEnd).Replace(text)), nil)
			lines := strings.Split(fmt.Sprint(err), "\n")
			if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, c[2]) }) {
				t.Errorf("%q: got %v", c, err)
			}
		}
	}
}
