package connectors

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

const lookup = `sources: {f: {$}, s: {topic: in, format: json, time: {disorder: 1s}}},
 operators: {j: {from: s, key: k, join: {with: f, type: left, select: {v: right.v}}}},
 sinks: {o: {from: j, topic: out, format: csv}}`

func TestKeysOfFilesMatchThoseOfStreams(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("f.csv", []byte("a;b;v\n007;1,50;found\n"), 0o600))
	for keys, value := range map[string]string{
		"key: a":                                `{"k":"007"}`,
		"key: a, fields: {a: int, v: any}":      `{"k":7}`,
		"key: b, fields: {b: decimal, v: any}":  `{"k":1.5}`,
		"key: [v, a], fields: {a: int, v: any}": `{"k":["found", 7]}`,
	} {
		j := start(t, offline.Options{Subtasks: 3, Graph: graph(t, strings.Replace(lookup, "$", "file: f.csv, "+keys, 1))})
		j.SetClock(time.Now())
		j.send(value, `{"k":"other"}`, `{}`)
		j.expect("out", "found", "", "")
	}
}

func TestWindowsCloseBehindAFileLookup(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("f.json", []byte(`[{"a":"k","v":2}]`), 0o600))
	j := start(t, offline.Options{Subtasks: 2, Start: time.Now(), Graph: graph(t, `
 sources: {f: {file: f.json, key: a}, s: {topic: in, format: json, time: {disorder: 1s}, on_late: fail}},
 operators: {j: {from: s, key: key, join: {with: f, select: {v: right.v}}},
   w: {from: j, key: key, window: {size: 1m}, aggregate: {n: sum(v)}}},
 sinks: {o: {from: w, topic: out, format: csv, csv: {columns: n}}}`)})
	j.send("{}", "{}")
	_, err := j.Append("in", record.Record{Key: []byte("k"), Value: []byte("{}"), Timestamp: 120_000})
	must(t, err)
	must(t, j.Commit(t.Context()))
	j.expect("out", "4")
}

func TestEditsOfAFileSourceKeepTheState(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("f.csv", []byte("a,v\nx,01\n"), 0o600))
	must(t, os.WriteFile("f.json", []byte(`{"b":"x","v":2}`), 0o600))
	with := func(keys string) offline.Options {
		return offline.Options{Start: time.Now(), Graph: graph(t, strings.Replace(lookup, "$", keys, 1))}
	}
	j := start(t, with("file: f.csv, key: a"))
	for _, keys := range []string{"file: f.csv, key: a", "file: f.csv, key: a, fields: {v: int}", "file: f.json, key: b"} {
		must(t, j.Restart(with(keys)))
		j.send(`{"k":"x"}`)
	}
	j.expect("out", "01", "1", "2")
}

func TestFileMistakes(t *testing.T) {
	refused(t, lookup, map[string]string{
		"file: f.csv":                               "sources.f.key: is missing",
		"file: f.xlsx, key: a":                      "needs format: csv or json",
		"file: f.csv, key: a, topic: t":             "topic: has no effect with file",
		"file: f.csv, key: a, csv: {header: false}": "a is not in fields",
		"topic: t, table: true, key: a":             "without a path in file",
	})
	refused(t,
		`sources: {f: {file: f.csv, key: a}, s: {topic: in, format: json}, t: {topic: t, format: json, table: true}},
 operators: {j: {$}}, sinks: {o: {from: j, topic: out}}`, map[string]string{
			"from: f, filter: 'true'":                     "only join.with can read",
			"from: t, key: a, join: {with: f}":            "would not update the rows",
			"from: s, key: a, join: {with: f, at: as_of}": "has no history",
		})
}

func TestKeysThatCannotMatchAFile(t *testing.T) {
	with := func(file string) string {
		return `sources: {f: {` + file + `}, s: {topic: in, format: json, fields: {n: int, text: string, x: any}}},
 operators: {j: {from: s, key: '$', join: {with: f}}}, sinks: {o: {from: j, topic: out}}`
	}
	csv := with("file: f.csv, key: [a, b], fields: {b: decimal}")
	refused(t, csv, map[string]string{
		"[n, n]":       "the column a of f is of type string",
		"[text, text]": "the column b of f is of type decimal",
		"[text, n, n]": "expected a list with a part for each of a, b",
		"n":            "expected a list with a part for each of a, b",
	})
	refused(t, with("file: f.csv, key: a"), map[string]string{"[n, n]": "only the key column a"})
	for _, key := range []string{"[text, n]", "[string(n), x]", "x", "key"} {
		graph(t, strings.Replace(csv, "$", key, 1))
	}
	graph(t, strings.Replace(with("file: f.json, key: [a, b]"), "$", "[n, text]", 1))
}
