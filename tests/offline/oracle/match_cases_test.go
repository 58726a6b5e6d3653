package oracle

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

const matchPipeline = `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 0s, idle: never}, on_late: dead_letter, on_error: dead_letter, dead_letter: dead}
operators:
  m:
    from: a
    key: key
    match: {pattern: 'low+ high', within: 1m, define: {low: v < 5, high: v > low.v}, select: {n: count(low), x: 'sum(v)'}}
sinks:
  out: {from: m, topic: out}
`

func editedMatch(edits ...string) string { return strings.NewReplacer(edits...).Replace(matchPipeline) }

// sendValues sends one record a second, from the second first on, and commits.
func sendValues(t *testing.T, job *offline.Job, first int, values ...any) {
	t.Helper()
	for i, v := range values {
		send(t, job, event{source: "a", key: "k", fields: map[string]any{"t": 1000 * (first + i), "v": v}})
	}
	must(t, job.Commit(t.Context()))
}

func expectMatches(t *testing.T, job *offline.Job, want ...string) {
	t.Helper()
	job.End()
	must(t, job.Commit(t.Context()))
	expect(t, "matches", output(t, job, "out"), rows{"k": want})
}

func TestMatchExpressions(t *testing.T) {
	for text, want := range map[string]string{
		`max(low.v, high.v) - min(low.v * low.v)`:     `3`,
		`sum(decimal(v) / 10) == 1.2`:                 `true`,
		`high.timestamp - first(timestamp)`:           `2000`,
		`{v: v, "é": low.v, key: key}`:                `{"key":"k","v":7,"é":3}`,
		`let low_v = 1; low_v + low.v`:                `4`,
		`map(collect(low.v), # + #index + v)`:         `[9,11]`,
		`[low.value["v"], first(low.v, 2), low.w?.x]`: `[3,null,null]`,
		`first_value(v > 2 ? v : nil)`:                `3`,
	} {
		t.Run(text, func(t *testing.T) {
			job := start(t, editedMatch("sum(v)", text), 1, nil)
			sendValues(t, job, 1, 2, 3, 7)
			expectMatches(t, job, `{"n":2,"x":`+want+`}`)
		})
	}
}

func TestMatchMistakes(t *testing.T) {
	for want, edit := range map[string][]string{
		"needs event time":          {"time: {from: t, disorder: 0s, idle: never}, on_late: dead_letter,", ""},
		"an alternative":            {"low+ high", "low | high"},
		"did you mean high":         {"high: v", "hihg: v"},
		"no condition for mid":      {"low+ high", "low mid high"},
		"expected a condition":      {"v < 5", "count()"},
		"the same variable":         {"sum(v)", "sum(low.v * v)"},
		"an offset from 0 to 100":   {"sum(v)", "last(v, 101)"},
		"no count_distinct":         {"sum(v)", "count_distinct(v)"},
		"now() cannot":              {"sum(v)", "now()"},
		"only the names in values":  {"sum(v)", `sql("v::INT")`},
		"expected one call":         {"1m", "1m, values: {p: sum(v) + 1}"},
		"to_first VARIABLE":         {"1m", "1m, skip: to_last"},
		"nothing reads m.slow":      {"1m", "1m, timeout: slow"},
		"nothing times out":         {"1m", "forever, timeout: slow"},
		"match.within: is missing":  {"within: 1m,", ""},
		"match.pattern: is missing": {"pattern: 'low+ high',", ""},
	} {
		if _, err := parse(editedMatch(edit...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzMatchExpression(f *testing.F) {
	for _, text := range []string{
		`last(low.a?.b, 1) + count(low)`, `let é = {a: low.x()}; é.a`, `first_value(low.sql("v::INT"))`, `low.`,
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		quoted, _ := json.Marshal(text)
		_, err := parse(editedMatch("'sum(v)'", string(quoted), "v > low.v", string(quoted)))
		if err != nil && strings.Contains(err.Error(), "has a defect") {
			t.Error(err)
		}
	})
}

func TestMatchContinuesAfterRecordErrors(t *testing.T) {
	job := start(t, editedMatch("sum(v)", "10 % (v - 6)"), 1, nil)
	sendValues(t, job, 1, 1, 6, 1, "text", 2) // select fails for the first match, and a condition for the text
	sendValues(t, job, 1, 8)                  // late
	send(t, job, event{source: "a", key: "k"})
	sendValues(t, job, 9, 9)
	expectMatches(t, job, `{"n":2,"x":1}`)
	if dead := job.Output("dead"); len(dead) != 3 {
		t.Errorf("%d dead letters, want 3", len(dead))
	}
	expectNoState(t, job, "m")
}

func TestMatchMergesRunsWithTheSameFuture(t *testing.T) {
	job := start(t, editedMatch("low+ high", "low+? low*? low*? high", "1m", "1m, limit: 3"), 1, nil)
	sendValues(t, job, 1, 1, 1, 1, 1, 1, 9)
	expectMatches(t, job, `{"n":5,"x":14}`)
}

func TestChangesOfMatch(t *testing.T) {
	for _, c := range []struct{ old, edited, refusal, want string }{
		{"low+ high", "low{1,}  high{1}", "", `{"n":3,"x":13}`},
		{"v > low.v", "v > 6", "", `{"n":3,"x":13}`},
		{"n: count(low), x: 'sum(v)'", "x: sum( v ) + low.v, n: count(low)", "", `{"n":3,"x":16}`},
		{"1m", "3s", "", `{"n":2,"x":12}`},
		{"sum(v)", "min(v) + 1", "lack this value", `{"n":3,"x":null}`},
		{"low+ high", "low* high", `belong to the pattern "low+ high"`, ""},
		{"1m", "1m, skip: to_next", "was past_last", ""},
		{"1m", "1m, then_by: v", "then_by was absent", ""},
		{"v > low.v", "v > avg(low.v)", "a condition reads avg(low.v)", ""},
	} {
		t.Run(c.edited, func(t *testing.T) {
			job := start(t, matchPipeline, 1, nil)
			sendValues(t, job, 1, 1, 2, 3)
			o := job.Options()
			o.Graph = compile(t, editedMatch(c.old, c.edited))
			if c.refusal != "" {
				if err := job.Restart(o); err == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Fatalf("got %v, want %q", err, c.refusal)
				}
			}
			o.AcceptNulls = c.refusal != ""
			if c.want != "" {
				must(t, job.Restart(o))
				sendValues(t, job, 4, 7)
				expectMatches(t, job, c.want)
			}
		})
	}
}

func TestStateShowsPartialMatches(t *testing.T) {
	job := start(t, matchPipeline, 1, nil)
	sendValues(t, job, 1, 4, 2)
	got := rows{}
	graph := job.Options().Graph
	state, err := graph.StoredState(&graph.Blueprint().Operators[0])
	must(t, err)
	for _, table := range state.Tables() {
		for _, e := range job.State()["m"] {
			if e.Table == table.Name && table.Render != nil {
				shown, err := table.Render(e, nil)
				must(t, err)
				got.add(string(e.Key), json.RawMessage(shown.JSON))
			}
		}
	}
	expect(t, "state", got, rows{"k": {
		`{"matches":[{"start":"1970-01-01T00:00:01Z","variable":"low","values":{"count(low)":1,` +
			`"last(low.v)":4,"sum(v)":4}}]}`,
	}})
}

// The file stands for the state of users, so it is never rewritten. WEIR_WRITE_MATCH_STATE names a new one.
func TestStoredMatchesContinue(t *testing.T) {
	job := start(t, editedMatch("sum(v)", "[first(v, 1), last(low.v, 2), collect(v)]", "1m",
		"1m, then_by: v, skip: to_next"), 1, nil)
	sendValues(t, job, 1, 1, 2, 4)
	restoreMatches(t, job, "testdata/state-match-1.json")
	sendValues(t, job, 3, 3, 7) // 3 sorts before the stored 4
	expectMatches(t, job, `{"n":4,"x":[2,2,[1,2,3,4,7]]}`, `{"n":3,"x":[3,2,[2,3,4,7]]}`,
		`{"n":2,"x":[4,null,[3,4,7]]}`, `{"n":1,"x":[7,null,[4,7]]}`)
}

// restoreMatches replaces the state of a job by that in a file.
func restoreMatches(t *testing.T, job *offline.Job, file string) {
	t.Helper()
	if path := os.Getenv("WEIR_WRITE_MATCH_STATE"); path != "" {
		saved, err := job.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}
	text, err := os.ReadFile(file)
	must(t, err)
	var saved offline.Saved
	must(t, json.Unmarshal(text, &saved))
	o := job.Options()
	o.Subtasks, o.Groups = 2, 5
	must(t, job.Restore(saved, o))
}
