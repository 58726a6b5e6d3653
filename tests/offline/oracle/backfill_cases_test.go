package oracle

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// overTable returns a pipeline over the table p and the stream s. Semicolons separate its operators
// and its sinks.
func overTable(operators, sinks string) string {
	return strings.ReplaceAll(`sources:
  p: {topic: p, format: json, table: true, on_error: dead_letter, dead_letter: dead}
  s: {topic: s, format: json}
operators:; `+operators+"\nsinks:; echo: {from: s, topic: echo}; "+sinks+"\n", "; ", "\n  ")
}

const (
	countedRows = "out: {from: p, key: g, aggregate: {n: count()}}"
	summedRows  = "out: {from: p, key: g, aggregate: {n: count(), sum: sum(v)}}"
	outSink     = "to_out: {from: out, topic: out}"
)

// withRows starts a job whose table p has n rows in two groups.
func withRows(t *testing.T, pipeline string, n int) *offline.Job {
	t.Helper()
	job, err := offline.Start(offline.Options{Graph: compile(t, pipeline), Groups: 2, Start: wallClock})
	must(t, err)
	for i := range n {
		send(t, job, event{source: "p", key: fmt.Sprint(i), fields: map[string]any{"g": i % 2, "v": 2}})
	}
	must(t, job.Commit(t.Context()))
	return job
}

// stopHalfway changes the pipeline, and takes a checkpoint after the first part of the scan.
func stopHalfway(t *testing.T, job *offline.Job, pipeline string) {
	t.Helper()
	must(t, job.Restart(offline.Options{Graph: compile(t, pipeline), Unaligned: true}))
	must(t, job.Checkpoint(t.Context()))
	must(t, job.Checkpoint(t.Context()))
	if !backfilling(t, job) {
		t.Fatal("the backfill has ended")
	}
}

// notContinued returns the changes that drop state or compute it again.
func notContinued(t topology.Transition) []topology.Change {
	return slices.DeleteFunc(t.Changes, func(c topology.Change) bool { return !c.Loses && c.Fate != topology.Computed })
}

func TestThePlanOfABackfill(t *testing.T) {
	const (
		kept    = "out: {from: p, filter: v > 1}"
		changed = "out: {from: p, filter: v > 2}"
		formula = "out: {from: p, key: g, aggregate: {n: count() * %d}}"
		stream  = `; changes: {from: out, filter: "true", table: false}`
		merged  = "to_out: {from: out, topic: out}; also: {from: s, topic: out}"
		lookup  = "; found: {from: s, key: %s, join: {with: out}}"
		found   = "to_found: {from: found, topic: found}"
	)
	f := fmt.Sprintf
	for name, c := range map[string]struct {
		before, now, sinks, says string
		loses, scans             bool
	}{
		"a new column": {
			countedRows, summedRows, outSink, "out: computed, its state is computed from the stored rows of p", false, true,
		},
		"a removed column": {
			summedRows, countedRows, outSink, "the topic out is rewritten from the rows of out", false, true,
		},
		"a changed formula":  {f(formula, 2), f(formula, 3), outSink, "out: computed", false, true},
		"a changed filter":   {kept, changed, outSink, "the topic out is rewritten from the rows of p", false, true},
		"a respelled filter": {kept, "out: {from: p, filter: (v>1)}", outSink, "p.rows: kept", false, false},
		"another table":      {kept, countedRows, outSink, "the topic out is rewritten from the rows of out", false, true},
		"a shared topic":     {kept, changed, merged, "the topic out has several inputs", false, false},
		"shared tombstones":  {countedRows, summedRows, merged, "could delete a row that another input", true, false},
		"a stream of totals": {
			countedRows + stream, summedRows + stream, "to: {from: changes, topic: to}",
			"reads the changes of out as a stream", true, false,
		},
		"a stream before": {
			strings.Replace(countedRows, "from: p", "from: s", 1), countedRows,
			outSink + "; copy: {from: p, topic: copy}", "not made from tables alone", true, false,
		},
		"a lookup's table": {kept + f(lookup, "a"), changed + f(lookup, "a"), found, "its stream waits", false, true},
		"a lookup's key":   {kept + f(lookup, "a"), kept + f(lookup, "b"), found, "its stream waits", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			before, now := compile(t, overTable(c.before, c.sinks)), compile(t, overTable(c.now, c.sinks))
			list := topology.Compare(before.Blueprint(), now.Blueprint(), func(string) bool { return false })
			text, loses := "", false
			for _, transition := range list {
				text, loses = text+fmt.Sprintln(transition.Changes), loses || len(transition.Losses()) > 0
			}
			if scans := topology.BackfillOf(list) != nil; loses != c.loses || scans != c.scans ||
				!strings.Contains(text, c.says) {
				t.Errorf("loses state: %t, scans: %t; want %t, %t and %q in\n%s", loses, scans, c.loses, c.scans, c.says, text)
			}
		})
	}
}

func TestABackfillReportsOnlyNewErrors(t *testing.T) {
	const before = "valid: {from: p, filter: v % 2 == 0}; out: {from: valid, key: g, aggregate: {n: count()}}"
	job := withRows(t, overTable(before, outSink), 0)
	send(t, job, event{source: "p", key: "old", fields: map[string]any{"v": "x"}},
		event{source: "p", key: "new", fields: map[string]any{"g": 0, "v": 2, "w": "x"}})
	must(t, job.Commit(t.Context()))
	must(t, restartAs(t, job, overTable(strings.Replace(before, "; out: {from: valid",
		"; even: {from: valid, filter: w % 2 == 0}; out: {from: even", 1), outSink)))
	must(t, job.Commit(t.Context()))
	if dead := output(t, job, "dead"); len(dead["old"]) != 1 || len(dead["new"]) != 1 {
		t.Errorf("got the dead letters %v, want one for each row", dead)
	}
	expect(t, "totals", output(t, job, "out"), rows{"0": {`{"n":1}`, "null"}})
}

func TestTheOldPipelineReturnsHalfway(t *testing.T) {
	old := overTable(countedRows, outSink)
	for name, edited := range map[string]string{
		"a new column": overTable(summedRows, outSink),
		"a new sink":   overTable(countedRows, outSink+"; copy: {from: p, topic: copy}"),
	} {
		t.Run(name, func(t *testing.T) {
			job := withRows(t, old, 2000)
			want := fmt.Sprint(job.State())
			stopHalfway(t, job, edited)
			must(t, restartAs(t, job, old))
			must(t, job.Commit(t.Context()))
			expect(t, "totals", output(t, job, "out").last(), rows{"0": {`{"n":1000}`}, "1": {`{"n":1000}`}})
			expectNoBackfill(t, job)
			if fmt.Sprint(job.State()) != want {
				t.Error("the state differs from that before the edit")
			}
		})
	}
}

func TestALookupKeepsItsHeldRecordsInABackfill(t *testing.T) {
	const lookup = "m: {from: p, map: {v: v * %d}}; out: {from: s, key: key, join: {with: m, select: {v: right.v}}}"
	job := withRows(t, overTable(fmt.Sprintf(lookup, 1), outSink), 1)
	job.Stall("p", 0, true)
	send(t, job, event{source: "p", key: "1"}, event{source: "s", key: "0", fields: map[string]any{}})
	must(t, job.Restart(job.Options()))
	must(t, job.Commit(t.Context()))
	expect(t, "the stream", output(t, job, "echo"), rows{"0": {"{}"}})
	job.Stall("p", 0, false)
	must(t, restartAs(t, job, overTable(fmt.Sprintf(lookup, 5), outSink)))
	must(t, job.Commit(t.Context()))
	expect(t, "lookups", output(t, job, "out"), rows{"0": {`{"v":10}`}})
}

func TestLookupsThatABackfillCannotServe(t *testing.T) {
	job := start(t, changePipeline(`out: {from: a, filter: "true"}`), 1, nil)
	send(t, job, timedEvent("p", 100, 1))
	_, err := job.AppendHeld("p", record.Record{Key: []byte("k")})
	must(t, err)
	must(t, job.Commit(t.Context()))
	for at, want := range map[string]string{
		"as_of": "need the history of p", "latest": "p has not read its initial rows",
	} {
		err := restartAs(t, job, changePipeline("out: {from: a, key: key, join: {with: p, at: "+at+"}}"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("at: %s gives %v, want %q", at, err, want)
		}
	}
}

// The file stands for the state of users, so it is never rewritten. A new version gets a further
// file, which WEIR_WRITE_BACKFILL=testdata/backfill-N.json writes.
func TestAStoredBackfillContinues(t *testing.T) {
	const size = 300
	before := overTable("out: {from: p, key: g + 1, aggregate: {n: count()}}", outSink)
	now := overTable(summedRows, outSink)
	if path := os.Getenv("WEIR_WRITE_BACKFILL"); path != "" {
		job := withRows(t, before, size)
		stopHalfway(t, job, now)
		saved, err := job.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}
	text, err := os.ReadFile("testdata/backfill-1.json")
	must(t, err)
	var saved offline.Saved
	must(t, json.Unmarshal(text, &saved))
	for _, groups := range []int{saved.Groups, 5} {
		job := withRows(t, overTable(countedRows, "other: {from: out, topic: other}"), size)
		must(t, job.Restore(saved, offline.Options{Graph: compile(t, now), Subtasks: 2, Groups: groups}))
		if left := job.Stats(0).Steps[0].BackfillKeys.Load() + job.Stats(1).Steps[0].BackfillKeys.Load(); left != 44 {
			t.Errorf("%d keys are left, want 44", left)
		}
		must(t, job.Commit(t.Context()))
		expect(t, "totals", output(t, job, "out"), rows{
			"0": {`{"n":150,"sum":300}`}, "1": {`{"n":150,"sum":300}`}, "2": {"null"},
		})
		expectNoBackfill(t, job)
	}
	_, err = topology.ParseBlueprint([]byte(strings.Replace(saved.Blueprint, `"version":1`, `"version":99`, 1)))
	if !errors.Is(err, topology.ErrVersion) {
		t.Errorf("a backfill of a later version gives %v", err)
	}
}
