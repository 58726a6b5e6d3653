package trend

import (
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestInputMustBeProcessed(t *testing.T) {
	lags := func(s *jobstatus.Status) { s.Sources[0].HighWatermark += 10 }
	fetched := func(s *jobstatus.Status) { s.Subtasks = []jobstatus.Subtask{{Waiting: 7}} }
	fetches := func(s *jobstatus.Status) { s.Sources[0].Position++ }
	processes := func(s *jobstatus.Status) { s.Operators[0].RecordsOut++ }
	waitsForService := func(s *jobstatus.Status) { s.Loads = []jobstatus.Load{{Node: "w", ServiceWait: 1}} }
	keysLeft := int64(1000)
	recomputes := func(s *jobstatus.Status) {
		keysLeft--
		s.Operators[0].Backfill = &jobstatus.Backfill{KeysLeft: keysLeft}
	}

	for says, steps := range map[string][]step{
		"has processed none of it": {lags},
		"it waits for its service": {fetched, waitsForService},
	} {
		inBubble(t, says, func(j *fakeJob) {
			j.run(30*time.Second, append(steps, commits)...)
			j.expect(jobstatus.VerdictHealthy, "")
			j.run(25*time.Second, append(steps, commits)...)
			j.expect("input_waiting", says)
			j.run(sampleInterval, commits, processes)
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}

	for name, steps := range map[string][]step{
		"no input":        nil,
		"a backlog":       {lags, fetches},
		"a slow step":     {fetched, processes},
		"a recomputation": {lags, recomputes},
	} {
		inBubble(t, name, func(j *fakeJob) {
			j.run(3*time.Minute, append(steps, commits)...)
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}
}

func TestWhatTheJobCorrectsByItselfIsNoFinding(t *testing.T) {
	for _, cause := range []string{"unsettled_held", "unsettled_written", "error_replaced"} {
		inBubble(t, cause, func(j *fakeJob) {
			j.run(time.Second, commits, counts(cause, 99))
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}
}
