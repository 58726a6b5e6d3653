package jobstatus

import (
	"strings"
	"testing"
	"time"
)

func committing() Status {
	s := flowing()
	s.Time = time.Now()
	s.Checkpoints.Committed = &Committed{Time: s.Time}
	return s
}

func TestAnOpenTransactionIsAWarningUntilItHangs(t *testing.T) {
	for seconds, want := range map[int64]VerdictKind{
		44: VerdictHealthy, 45: VerdictWarning, 599: VerdictWarning, 600: VerdictInputWaiting,
	} {
		s := committing()
		s.Sources[0].Lag, s.Sources[0].TransactionWaitSeconds = 50, seconds
		var detector ProgressDetector
		before := s
		before.Time = s.Time.Add(-time.Duration(seconds) * time.Second)
		detector.Observe(&before)
		s.Recent = &Recent{NoProgressSeconds: detector.Observe(&s)}
		if got := judge(&s); got.Kind != want || len(got.Findings) > 1 {
			t.Errorf("the verdict after %d s is %+v, want %s", seconds, *got, want)
		}
	}
}

func TestFailuresEveryFewMinutesAreAWarning(t *testing.T) {
	for last, want := range map[time.Duration]VerdictKind{time.Minute: VerdictWarning, 6 * time.Minute: VerdictHealthy} {
		s := committing()
		for _, before := range []time.Duration{6 * time.Minute, 3 * time.Minute, 0} {
			s.Failures = append(s.Failures, Failure{Time: s.Time.Add(-last - before), Error: "no topic"})
		}
		if got := judge(&s); got.Kind != want {
			t.Errorf("the verdict %v after the last failure is %+v, want %s", last, *got, want)
		}
	}
}

func TestWaitingInputNamesTheCauseOfAPause(t *testing.T) {
	for _, paused := range []bool{false, true} {
		s := committing()
		s.Recent = &Recent{NoProgressSeconds: inputWaitSeconds}
		s.Clocks = []SourceClock{{Source: "in", Partitions: []PartitionClock{{Paused: paused}}}}
		s.Operators = []Operator{{Operator: "score", Sources: []string{"in"}, Wait: &Wait{Text: "Partition 1 is quiet."}}}
		if got := noProgress(&s); got == nil || strings.HasSuffix(got.Text, "Partition 1 is quiet.") != paused {
			t.Errorf("with paused=%v the finding is %+v", paused, got)
		}
	}
}
