package pipelinetest

import (
	"encoding/xml"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const copying = `
sources: {in: {topic: in, format: json}}
sinks: {out: {from: in, topic: out}}
`

// write saves a pipeline and its tests in a new working directory.
func write(t *testing.T, pipeline, tests string) string {
	t.Helper()
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("pipeline.yaml",
		[]byte("version: 1\njob: test\ncheckpoint: {store: file:///unused}\n"+pipeline), 0o600))
	must(t, os.WriteFile("a_test.yaml", []byte(tests), 0o600))
	return "a_test.yaml"
}

func results(t *testing.T, path string, o Options, verbs ...verb.Verb) []Result {
	t.Helper()
	registry, err := topology.NewRegistry(verbs...)
	must(t, err)
	f, err := Load(t.Context(), path, registry)
	must(t, err)
	defer f.Close()
	all, err := f.Run(t.Context(), o)
	must(t, err)
	return all
}

func passes(t *testing.T, path string) (notes string) {
	t.Helper()
	for _, r := range results(t, path, Options{Crash: true}) {
		notes += r.Note
		if len(r.Failures) > 0 {
			t.Errorf("%s:\n%s", r.Name, strings.Join(r.Failures, "\n"))
		}
	}
	return notes
}

func TestExamplesPassWithCrashes(t *testing.T) {
	files, err := Find([]string{"../../examples"})
	must(t, err)
	for _, file := range files {
		t.Run(filepath.Base(filepath.Dir(file)), func(t *testing.T) { passes(t, file) })
	}
}

func TestScenariosPassWithCrashes(t *testing.T) {
	files, err := Find([]string{"testdata"})
	must(t, err)
	for _, file := range files {
		if notes := passes(t, file); notes != "" {
			t.Errorf("%s: %s", file, notes)
		}
	}
}

func TestDifferencesFail(t *testing.T) {
	for _, c := range []struct{ sent, expected, want string }{
		{"{value: 9007199254740993}", "{value: 9007199254740992}",
			"a_test.yaml:5: out: expected 1 record, received 1 (- expected, + received)\n" +
				"  - {value: 9007199254740992}\n  + {value: 9007199254740993}"},
		{"{value: 1}, {value: 2}, {value: 3}", "{value: 1}, {value: 3}", "received)\n    {value: 1}\n  + {value: 2}"},
		{"{value: 2}", "{value: 1}, {value: 2}", "received)\n  - {value: 1}"},
		{"{value: 1}, {value: 2}", "{value: 2}, {value: 1}", "  - {value: 1}\n  + {value: 2}"},
		{"{value: 10}", "{value: 1}", "+ {value: 10}"},
		{"{value: -1}", "{value: 1}", "+ {value: -1}"},
		{"{value: 1}", `{value: "1"}`, "- {value: \"1\"}\n  + {value: 1}"},
		{"{value: {a: 1, b: null}}", "{value: {a: 1}}", "+ {value: {a: 1, b: null}}"},
		{"{value: [1, 2]}", "{value: [2, 1]}", "+ {value: [1, 2]}"},
		{`{value_text: "null"}`, "{value: null}", `+ {value_text: "null"}`},
		{`{key: "", value: 1}`, "{value: 1}", `+ {key: "", value: 1}`},
		{"{value: 1, timestamp: +1s}", "{value: 1, timestamp: +2s}", "+ {value: 1, timestamp: +1s}"},
		{"{value: 1, headers: {h: a}}", "{value: 1, headers: {h: b}}", "+ {value: 1, headers: {h: a}}"},
		{`{value: "\e[2J"}`, "", `+ {value: "\e[2J"}`},
	} {
		path := write(t, copying, fmt.Sprintf("tests:\n- name: a\n  inputs: {in: [%s]}\n  expect:\n    out: [%s]",
			c.sent, c.expected))
		if got := strings.Join(results(t, path, Options{})[0].Failures, "\n"); !strings.HasSuffix(got, c.want) {
			t.Errorf("sent %s, expected %s:\n%s\nwant at the end:\n%s", c.sent, c.expected, got, c.want)
		}
	}
}

// The second test quotes the wording of a release.
func TestTheErrorOfAComputedRowHasBothWordings(t *testing.T) {
	const pipeline = `
sources:
  in: {topic: in, format: json}
operators:
  each: {from: in, flat_map: parts}
  rest: {from: each, map: {n: "7 % int(n)"}}
sinks:
  out: {from: rest, topic: out}
`
	passes(t, write(t, pipeline, `tests:
- name: row
  inputs: {in: [value: {parts: [n: 0]}]}
  fails: 'the row is {"n":0}'
- name: record
  inputs: {in: [value: {parts: [n: 0]}]}
  fails: the record at offset 0 of in-0 cannot be processed
`))
}

func TestFailuresNameTheirLine(t *testing.T) {
	path := write(t, copying, `tests:
- name: "a_test.yaml:5: the job failed: operator in.validate: the record at offset 0"
  inputs:
    in:
    - value_text: x
- name: "a_test.yaml:8: the job did not fail"
  inputs: {}
  fails: x
- name: "a_test.yaml:11: the job's error does not contain"
  inputs: {in: [value_text: x]}
  fails: another
- name: "a_test.yaml:15: out: expected 0 records, received 1 after the last expect step"
  steps:
  - expect: {}
  - send: {in: [value: 1]}
`)
	for _, r := range results(t, path, Options{}) {
		if len(r.Failures) != 1 || !strings.HasPrefix(r.Failures[0], r.Name) {
			t.Errorf("failures %q, want %s", r.Failures, r.Name)
		}
	}
}

// once returns a verb that passes the first record of each key, and remembers keys in the given place.
func once(place string) verb.Verb {
	compile := func(*verb.Compiler) verb.Compiled {
		shared := map[string]bool{}
		return verb.Compiled{PassesValues: true, State: new(onceState), New: func(ctx *verb.Context) (verb.Operator, error) {
			table, err := ctx.Table("seen")
			memory := map[string]map[string]bool{"operator": {}, "compiler": shared}[place]
			return ctx.Each(verb.Func(func(_ *record.Batch, r *record.Record) (bool, error) {
				if memory != nil {
					seen := memory[string(r.Key)]
					memory[string(r.Key)] = true
					return !seen, nil
				}
				_, seen, err := table.Get(ctx.Group(r), r.Key)
				return !seen, errors.Join(err, table.Put(ctx.Group(r), r.Key, []byte{1}))
			})), err
		}}
	}
	return verb.Verb{
		Property: verb.Property{Name: "once", Doc: "Test."}, Compile: compile,
		NewState: func() verb.State { return new(onceState) },
	}
}

type onceState struct{}

func (*onceState) Tables() []verb.TableSpec { return []verb.TableSpec{{Name: "seen"}} }

func TestCrashFindsStateOutsideTables(t *testing.T) {
	// The first operators are those for which --crash accepts some differences.
	for _, before := range []string{
		"filter: true", "flat_map: '[1, 2]'", "key: key, aggregate: {n: count()}, emit: on_checkpoint",
	} {
		path := write(t, `
sources: {in: {topic: in, format: json}}
operators:
  before: {from: in, `+before+`}
  first: {from: before, key: key, once: yes}
  blank: {from: first, map: "0"}
sinks: {out: {from: blank, topic: out, format: json}}
`, "tests: [{name: a, inputs: {in: [{key: a, value: 1}, {key: a, value: 2}]}, expect: {out: [{key: a, value: 0}]}}]")
		for place, found := range map[string]bool{"table": false, "operator": true, "compiler": true} {
			if r := results(t, path, Options{}, once(place))[0]; len(r.Failures) > 0 {
				t.Errorf("%s, %s: %s", before, place, r.Failures)
			}
			r := results(t, path, Options{Crash: true}, once(place))[0]
			if len(r.Failures) > 0 != found || found && !strings.Contains(r.Failures[0], "outside its tables") {
				t.Errorf("%s, %s, with crashes: %q", before, place, r.Failures)
			}
		}
	}
}

var randomPipelines = []struct {
	text string
	// exact is true if --crash must not need to accept a difference.
	exact bool
}{
	{`sources: {in: {topic: in, format: json, time: {from: at, disorder: 3s}}}
operators:
  unique: {from: in, key: a, deduplicate: {within: 4s}}
  last: {from: unique, key: b, aggregate: {at: last(at), n: count()}}`, true},
	{`sources: {in: {topic: in, format: json, time: {from: at, disorder: 1s, follow: clock}}}
operators: {last: {from: in, key: a, deduplicate: {within: 9s}}}`, true},
	{`sources: {in: {topic: in, format: json}}
operators:
  unique: {from: in, key: a, deduplicate: {within: 4s}}
  last: {from: unique, key: b, aggregate: {at: last(at)}}`, true},
	{`sources: {in: {topic: in, format: json, table: true, time: {from: at, disorder: 2s}}}
operators: {last: {from: in, filter: a > 1}}`, true},
	{`sources: {in: {topic: in, format: json}}
operators: {last: {from: in, key: a, aggregate: {n: count()}, emit: on_checkpoint, ttl: 20s, ttl_time: processing}}`,
		false},
	{`sources: {in: {topic: in, format: json}}
operators:
  both: {from: in, flat_map: "[a, b + 5]"}
  each: {from: both, key: value, aggregate: {n: count(), v: last(value)}}
  last: {from: each, key: '"all"', aggregate: {v: last(v)}}`, false},
}

func randomTest(random *rand.Rand) string {
	text, at := "tests:\n- name: a\n  partitions: {in: 3}\n  steps:\n", 0
	for range 6 {
		text += "  - send:\n      in:\n"
		for range random.IntN(4) {
			at += random.IntN(5000)
			text += fmt.Sprintf("      - {key: k%d, value: {a: %d, b: %d, at: %d}}\n",
				random.IntN(4), random.IntN(4), random.IntN(3), at-random.IntN(6000))
		}
		text += fmt.Sprintf("  - advance: %ds\n  - expect: {}\n", random.IntN(9))
	}
	return text
}

func TestCrashGivesNoFalseAlarms(t *testing.T) {
	for seed := range testrun.Seeds(t, 1) {
		for i, p := range randomPipelines {
			t.Run(fmt.Sprintf("seed=%d,pipeline=%d", seed, i), func(t *testing.T) {
				path := write(t, p.text+"\nsinks: {out: {from: last, topic: out}}", randomTest(rand.New(rand.NewPCG(seed, 1))))
				text := update(t, path)
				if notes := passes(t, path); t.Failed() || p.exact && notes != "" {
					t.Errorf("%s\n%s", notes, text)
				}
			})
		}
	}
}

func TestJUnitKeepsText(t *testing.T) {
	path := write(t, copying,
		`tests: [{name: "<a> & \"]]>\x01", inputs: {in: [value: "</failure>\0"]}}, {name: b, inputs: {}}]`)
	text, err := JUnit([]Suite{
		{File: path, Results: results(t, path, Options{})}, {File: "b\xff", Err: errors.New("one\x1b\ntwo")},
	})
	must(t, err)
	var report junitReport
	must(t, xml.Unmarshal(text, &report))
	failed, broken := report.Suites[0].Cases[0], report.Suites[1].Cases[0]
	if report.junitCounts != (junitCounts{Tests: 3, Failures: 1, Errors: 1}) || failed.Name != `<a> & "]]>\x01` ||
		!strings.HasSuffix(failed.Failure.Text, `+ {value: "</failure>\0"}`) || broken.Name != `b\xff` ||
		broken.Error.Text != "one\\x1b\ntwo" {
		t.Errorf("report:\n%s", text)
	}
}
