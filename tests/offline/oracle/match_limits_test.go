package oracle

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// sendLarge sends a record of which two fit into the partial matches of a key.
func sendLarge(t *testing.T, job *offline.Job, at int64, v int) {
	t.Helper()
	e := timedEvent("a", at, v)
	e.fields["w"] = strings.Repeat("w", 3<<19)
	send(t, job, e)
}

func expectErrors(t *testing.T, job *offline.Job, n int, want string) {
	t.Helper()
	if got := joinErrors(job); len(got) != n || n > 0 && !strings.Contains(got[0], want) {
		t.Errorf("the errors are %q, want %d with %q", got, n, want)
	}
}

// matchPolicies are those of matchPipeline. With stopsAtErrors in their place, it has no on_error.
const matchPolicies, stopsAtErrors = "on_late: dead_letter, on_error: dead_letter, dead_letter: dead", "on_late: drop"

func TestAPatternWithALimitKeepsTheOldestAndReportsTheRest(t *testing.T) {
	job := start(t, editedMatch("1m", "1m, skip: to_next, limit: 2", "sum(v)", "true"), 1, nil)
	sendValues(t, job, 1, 1, 1, 1, 9)
	expectMatches(t, job, `{"n":3,"x":true}`, `{"n":2,"x":true}`)
	if got := job.Stats(0).Notices.Read(); len(got) != 1 || got[0].Cause != notice.MatchCut || got[0].Count != 1 {
		t.Errorf("the notices are %+v, want one discarded partial match", got)
	}
}

func TestARecordThatOverfillsAPatternLeavesNoTrace(t *testing.T) {
	job := start(t, editedMatch("1m", "1m, skip: to_next", "sum(v)", "len(first(w)) > 0"), 1, nil)
	for i, v := range []int{1, 1, 1, 9} {
		sendLarge(t, job, int64(i), v)
	}
	expectMatches(t, job, `{"n":2,"x":true}`, `{"n":1,"x":true}`)
	expectErrors(t, job, 1, "more than 4 MiB")
}

func TestAFullPatternStopsTheJobUntilItGetsALimit(t *testing.T) {
	pipeline := func(limit string) string {
		return editedMatch(matchPolicies, stopsAtErrors, "1m", "1m, skip: to_next"+limit, "sum(v)", "len(first(w)) > 0")
	}
	job := start(t, pipeline(""), 1, nil)
	for i, v := range []int{1, 1, 1, 9} {
		sendLarge(t, job, int64(i), v)
	}
	job.End()
	must(t, restartAs(t, job, pipeline(", "+advised(t, job.Commit(t.Context()), `with (limit: \d+)`))))
	expectMatches(t, job, `{"n":3,"x":true}`, `{"n":2,"x":true}`)
}

func TestTooManyPartialMatchesAreAnError(t *testing.T) {
	testrun.Slow(t)
	job := start(t, editedMatch("1m", "1h", "'sum(v)'", "'true'"), 1, nil)
	for i := range 100_002 {
		send(t, job, timedEvent("a", int64(i), 1))
	}
	send(t, job, timedEvent("a", 200_000, 9))
	expectMatches(t, job, `{"n":100000,"x":true}`)
	expectErrors(t, job, 2, "more than 100,000 partial matches")
}

// A large record makes all 41 parked runs grow, which shows only when they are brought up to date.
func TestParkedRunsThatOutgrowTheirKey(t *testing.T) {
	grown := func(t *testing.T, options string) *offline.Job {
		job := startSeries(t, editedMatch("sum(v)", "len(low.w) > 0", "1m", "1m"+options), true)
		sendLarge(t, job, 41_000, 1)
		sendValues(t, job, 42, 9)
		return job
	}
	t.Run("the match supersedes them", func(t *testing.T) {
		job := grown(t, "")
		expectMatches(t, job, `{"n":41,"x":true}`)
		expectErrors(t, job, 0, "")
	})
	t.Run("each would match", func(t *testing.T) {
		job := grown(t, ", skip: to_next")
		expectMatches(t, job)
		expectErrors(t, job, 1, "limit: 2")
		expectNoState(t, job, "m")
	})
}

func TestATimerReportsTheParkedRunsThatDoNotFit(t *testing.T) {
	pipeline := func(policy, limit string) string {
		return editedMatch(matchPolicies, policy, "low+ high", "low+ high?", "sum(v)", "len(low.w) > 0",
			"1m", "1m, skip: to_next"+limit)
	}
	grown := func(policy string) *offline.Job {
		job := startSeries(t, pipeline(policy, ""), true)
		sendLarge(t, job, 41_000, 1)
		send(t, job, event{source: "a", key: "other", fields: map[string]any{"t": 42_000, "v": 9}})
		must(t, job.Commit(t.Context()))
		job.End()
		return job
	}

	job := grown(matchPolicies)
	must(t, job.Commit(t.Context()))
	expectErrors(t, job, 1, "more than 4 MiB")
	expectNoState(t, job, "m")

	job = grown(stopsAtErrors)
	must(t, restartAs(t, job, pipeline(stopsAtErrors, ", "+advised(t, job.Commit(t.Context()), `with (limit: \d+)`))))
	job.End()
	must(t, job.Commit(t.Context()))
	if got := output(t, job, "out")["k"]; len(got) < 2 || got[0] != `{"n":41,"x":true}` {
		t.Errorf("got %v, want the oldest matches", got)
	}
}

// The advised number of partial matches fits at first, but a later record makes each of them larger.
func TestTheAdvisedLimitAlsoHoldsWhenPartialMatchesGrow(t *testing.T) {
	pipeline := func(limit string) string {
		return editedMatch(matchPolicies, stopsAtErrors, "1m", "1m, skip: to_next"+limit,
			"sum(v)", "len(first(w)) + len(low.w) > 0")
	}
	job := start(t, pipeline(""), 1, nil)
	for i, size := range []int{900_000, 900_000, 900_000, 1_500_000, 1} {
		e := timedEvent("a", int64(i), 1)
		e.fields["w"] = strings.Repeat("w", size)
		send(t, job, e)
	}
	send(t, job, timedEvent("a", 5, 9))
	job.End()
	must(t, restartAs(t, job, pipeline(", "+advised(t, job.Commit(t.Context()), `with (limit: 2)`))))
	expectMatches(t, job, `{"n":5,"x":true}`, `{"n":1,"x":true}`)
}
