package sql

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
)

// startRatios starts a job whose shared view fails for n = 0. policy has options of the inputs.
func startRatios(t *testing.T, table, policy string) *offline.Job {
	inputs := strings.ReplaceAll(sharedInputs, "'topic' =", policy+", 'topic' =")
	view := "CREATE VIEW ratios AS SELECT k, 12 / n AS n, ts FROM " + table + ";"

	o := sharedOptions(t, totalsOf(table), nil)
	o.Graph = load(t, "job.sql", inputs+view+totalsOf("ratios")+versionsOf("ratios")).Graph
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

func countNotices(job *offline.Job, cause notice.Cause) (count int64) {
	for subtask := range max(job.Options().Subtasks, 1) {
		for _, n := range job.Stats(subtask).Notices.Read() {
			if n.Cause == cause {
				count += n.Count
			}
		}
	}
	return count
}

const toDeadLetters = "'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead'"

// The third row is overtaken, so the last row on arrival never has it. Behind a last row, each
// copy therefore reports its own failures.
func TestAStepThatRunsTwiceReportsEachFailure(t *testing.T) {
	run := func(table, topic, policy string) *offline.Job {
		job := startRatios(t, table, policy)
		sharedRow{topic, 0, 1, 0, sharedClock}.sendTo(t, job)
		sharedRow{topic, 1, 1, 4, sharedClock + 2000}.sendTo(t, job)
		sharedRow{topic, 2, 1, 0, sharedClock + 1000}.sendTo(t, job)

		job.End()
		must(t, job.Commit(t.Context()))
		return job
	}

	for table, topic := range map[string]string{"rates": "rates", "newest": "live"} {
		want := map[string]int{"rates": 2, "newest": 3}[table]
		if n := len(run(table, topic, toDeadLetters).Output("dead")); n != want {
			t.Errorf("%s: got %d dead letters, want %d", table, n, want)
		}

		job := run(table, topic, "'weir.on_error' = 'drop'")
		if n := countNotices(job, notice.Dropped); n != int64(want) {
			t.Errorf("%s: got %d drops, want %d", table, n, want)
		}
		if n := countNotices(job, notice.FailedInCopy); (n > 0) != (table == "rates") {
			t.Errorf("%s: the copy has left %d failures to the original", table, n)
		}
	}
}

// The sum is 0 only in the order of arrival.
func TestAFailureOnArrivalAloneGetsADeadLetter(t *testing.T) {
	job, err := offline.Start(load(t, "job.yaml", `{version: 1, job: j,
		sources: {in: {topic: in, format: json, on_error: dead_letter, dead_letter: dead, table: true,
			time: {from: ts, disorder: 5s, order: on_demand}}},
		operators: {sums: {from: in, key: k, aggregate: {n: sum(n), ts: max(ts)}},
			ratios: {from: sums, map: {n: 12 % n, ts: ts}},
			closed: {from: ratios, key: key, window: {size: 1h}, window_rows: {time: ts}}},
		sinks: {x: {from: ratios, topic: x}, y: {from: closed, topic: y}}}`))
	must(t, err)
	t.Cleanup(job.Close)

	must(t, job.Commit(t.Context()))
	commitRecord(t, job, "a", `{"k":1,"n":0,"ts":2000}`)
	commitRecord(t, job, "b", `{"k":1,"n":5,"ts":1000}`)
	must(t, job.Finish(t.Context()))
	if n := len(job.Output("dead")); n != 1 {
		t.Errorf("got %d dead letters, want 1", n)
	}
}

func TestACopiedTableRejectsARecordOnceAndAtOnce(t *testing.T) {
	job := startRatios(t, "rates", toDeadLetters)
	_, err := job.Append("rates", record.Record{Value: []byte(`{"n":1,"ts":1}`)}) // no key
	must(t, err)
	sharedRow{"rates", 0, 1, 0, sharedClock}.sendTo(t, job)

	must(t, job.Commit(t.Context()))
	if n := len(job.Output("dead")); n != 2 {
		t.Errorf("got %d dead letters, want 2", n)
	}
}

func TestEitherCopyOfAStepStopsTheJob(t *testing.T) {
	job := startRatios(t, "newest", "'weir.on_error' = 'fail'")
	sharedRow{"live", 0, 1, 0, sharedClock}.sendTo(t, job)
	if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "zero") {
		t.Errorf("got %v, want a division by zero", err)
	}
}

// The second delete comes long after the window of its row, with no row in between.
func TestADeleteCountsInAWindowFromItsOwnTime(t *testing.T) {
	for _, other := range []string{"", versionsOf("rates")} {
		job := startShared(t, insertInto("x", windowsOf("rates"))+other, rand.New(rand.NewPCG(1, 0)))
		for k, deleted := range []int{sharedClock + 1000, sharedClock + 30_000} {
			sharedRow{"rates", 0, k, 4, sharedClock}.sendTo(t, job)
			sharedRow{"rates", 1, k, -1, deleted}.sendTo(t, job)
		}

		must(t, job.Finish(t.Context()))
		wantCompacted(t, job, "x", map[string]string{`{"k":1}`: `{"n":4}`})
	}
}

// In the file, the total has a row that still waits in the sorted copy.
func TestAStoredSortedCopyContinues(t *testing.T) {
	totals, versions := totalsOf("rates"), versionsOf("rates")

	for _, queries := range []string{totals + versions, versions} {
		job := startShared(t, totals+versions, nil)
		sharedRow{"rates", 0, 1, 4, sharedClock}.sendTo(t, job)
		must(t, job.Commit(t.Context()))

		saved := storedCheckpoint(t, "testdata/sorted-copy-1.json", job)
		for _, member := range []string{`"copied":true`, `"only_sorted":true`} {
			got, want := strings.Count(job.Plan().Blueprint().Text(), member), strings.Count(saved.Blueprint, member)
			if got != want || want == 0 {
				t.Errorf("%d steps have %s, and %d in the file", got, member, want)
			}
		}

		o := sharedOptions(t, queries, nil)
		o.DropState = queries == versions
		must(t, job.Restore(saved, o))

		sharedRow{"rates", 1, 1, 6, sharedClock + 2000}.sendTo(t, job)
		sharedRow{"delayed", 7, 1, 0, sharedClock + 1000}.sendTo(t, job)
		must(t, job.Finish(t.Context()))

		wantCompacted(t, job, "y", map[string]string{`{"k":7}`: `{"n":4}`})
		if !o.DropState {
			wantCompacted(t, job, "x", map[string]string{`{"k":0}`: `{"n":7}`})
		}
	}
}
