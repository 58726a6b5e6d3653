package jobstatus

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/report/verification"
)

// maxWarningBytes limits the warning in a verdict. It leaves room for the cause and the whole advice.
const maxWarningBytes = 1000

// firstWarning finds what deserves a look in a job that passes all health checks.
func firstWarning(s *Status) *Diagnosis {
	if d := cmp.Or(overdueCheckpoint(s), serviceOfIdleMember(s)); d != nil {
		return d
	}

	texts := slices.Concat(operationWarnings(s), noticeWarnings(s), s.WithoutDamage(presentWarnings(s)))
	if len(texts) == 0 {
		return nil
	}

	d := &Diagnosis{Level: Degraded, Text: quotedUpTo(texts[0], maxWarningBytes)}
	if len(texts) > 1 {
		d.Text += fmt.Sprintf(" The job has %s.", counted(int64(len(texts)-1), "more warning"))
	}
	return d
}

// presentWarnings returns s.Warnings without s.PastWarnings.
func presentWarnings(s *Status) []string {
	return slices.DeleteFunc(slices.Clone(s.Warnings), func(w string) bool { return slices.Contains(s.PastWarnings, w) })
}

// addWarnings adds the warnings of another status that s does not have yet. A warning stays in
// PastWarnings only if neither status has it as a present warning. addWarnings changes no memory
// that s shares.
func (s *Status) addWarnings(of *Status) {
	present := slices.Concat(presentWarnings(s), presentWarnings(of))
	for _, w := range of.Warnings {
		if !slices.Contains(s.Warnings, w) {
			s.Warnings = append(slices.Clip(s.Warnings), w)
		}
	}
	isPresent := func(w string) bool { return slices.Contains(present, w) }
	s.PastWarnings = slices.DeleteFunc(slices.Clone(s.Warnings), isPresent)
}

// throttleMemory is how long the warning about a Kafka quota stays after the throttling has ended.
const throttleMemory = time.Minute

// operationWarnings returns the warnings about running the job, as opposed to its records: repeated
// failures, excluded instances, failed preloads, input near its retention, failed savepoints, and
// quotas.
func operationWarnings(s *Status) (texts []string) {
	failures := failuresWithin(s, failureWindow)
	// A job is designed to recover from an occasional failure. So warn only of repeated failures, and
	// only while the last of them is recent.
	if len(failures) >= failureLoop && len(failuresWithin(s, Recently)) > 0 {
		last := failures[len(failures)-1]
		texts = append(texts, fmt.Sprintf("%d attempts have failed within %v, the last one %v ago: %s",
			len(failures), rounded(failureWindow.Seconds()), rounded(s.Time.Sub(last.Time).Seconds()), last.Error))
	}
	for _, m := range s.Members {
		// LeftOut is why the instance is excluded. If it is unable to run the job, that is no mere
		// warning, and impairedMembers reports it.
		if m.LeftOut != "" && !m.Unable {
			texts = append(texts, exclusionText(m))
		}
		if m.Preload != nil && m.Preload.Error != "" {
			texts = append(texts, fmt.Sprintf("Instance %s cannot preload state: %s", m.Instance, m.Preload.Error))
		}
	}
	for _, r := range s.Inputs {
		// Routine marks a savepoint that Weir took by itself, which is expected to outlive its input.
		if r.Level != InputSafe && !r.Routine {
			texts = append(texts, retentionText(r))
		}
	}
	if p := s.SavepointSchedule; p != nil && p.Error != "" {
		texts = append(texts, "A scheduled savepoint has failed: "+p.Error)
	}
	if findings := verification.Findings(s.Verifications...); findings != "" {
		var ids []string
		for _, o := range s.Verifications {
			if len(o.Differing) > 0 {
				ids = append(ids, o.ID())
			}
		}
		texts = append(texts, "weir verify has found "+findings+". Run it again to see them, and what you can do. "+
			"To accept them, run weir acknowledge FILE "+strings.Join(ids, " "))
	}
	for _, t := range s.Throttles {
		if s.Time.Sub(t.Until) < throttleMemory {
			texts = append(texts, "Kafka has throttled "+t.Text(s.Time))
		}
	}
	return texts
}

func retentionText(r InputRisk) string {
	verb, reader := "may soon delete", "the job"
	if r.Level == InputGone {
		verb = "has deleted"
	}
	if r.Savepoint != "" {
		reader = "savepoint " + r.Savepoint
	}
	return fmt.Sprintf("Retention %s records of %s that %s needs", verb, r.Topic, reader)
}

// noticeWarnings returns the texts of the notices that are warnings and still apply.
func noticeWarnings(s *Status) (texts []string) {
	for _, n := range s.Notices {
		if n.Warning && stillApplies(s, n) {
			texts = append(texts, n.Text)
		}
	}
	return texts
}

// stillApplies reports whether a notice (see package notice) is still worth a warning. A notice about
// single records is so only if its counter has grown recently.
func stillApplies(s *Status, n Notice) bool {
	cause, known := notice.Parse(n.Cause)
	if !known || cause.Effect() == notice.Mistake {
		return true // the notice describes the pipeline, and not single records
	}
	// A delay means that records of a source were behind its watermark. If that makes them late for an
	// operator, that operator has a notice of its own, so the source needs no warning. The exception
	// is a table that is read as of the event times of a stream (ReadAsOf).
	if c := s.clock(n.Node); cause.IsDelay() && c != nil && !c.ReadAsOf {
		return false
	}
	return slices.ContainsFunc(recentOf(s).Records, RecordCount{Node: n.Node, Cause: n.Cause}.sameCounter)
}
