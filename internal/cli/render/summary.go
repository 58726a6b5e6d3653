package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/printable"
)

// recently is how long a failure or a throttled request affects the verdict.
const recently = 5 * time.Minute

// Summary writes the verdict on a job, whatever needs attention, and what the job has read and
// written. before is an earlier status for rates, or nil.
func Summary(w io.Writer, sc Screen, s jobstatus.Status, before *jobstatus.Status) error {
	var b strings.Builder
	line := lines(&b)
	heading(&b, sc, s)
	line("checkpoint", "%s", committedText(s))
	if s.SavepointSchedule != nil {
		line("savepoints", "%s", scheduleText(sc, s.SavepointSchedule))
	}
	throttles(line, s)
	s.Failures = recentFailures(s)
	problems(line, sc, s)
	if err := tables(&b, memberRows(s), sourceRows(s, before), outputRows(s, before), deliveryRows(s)); err != nil {
		return err
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// lines returns a function that writes a name and a text as one line.
func lines(b *strings.Builder) func(name, format string, args ...any) {
	return func(name, format string, args ...any) {
		text := strings.TrimSpace(fmt.Sprintf(format, args...))
		fmt.Fprintf(b, "%-13s %s\n", name, strings.ReplaceAll(text, "\n", "; "))
	}
}

// heading writes the verdict, and the lines that the short and the full status begin with.
func heading(b *strings.Builder, sc Screen, s jobstatus.Status) {
	color, text := verdict(s)
	fmt.Fprintf(b, "%s\n\n", sc.Paint(color, cmp.Or(s.Job, "The job")+" "+text+"."))
	line := lines(b)
	line("job", "%s, %s, instance %s, weir %s", s.Job, cmp.Or(s.Guarantee, "no guarantee given"), s.Instance, s.Version)
	state := sc.Paint(stateColor(s.State), string(s.State))
	line("state", "%s%s, up %s %s", state, attemptText(s), age(s, s.Started), because(s))
	if s.Bounded != nil {
		line("until", "%s: %s", s.Bounded.Until, s.Bounded)
	}
	if d := s.Diagnosis; d != nil && (d.Level != jobstatus.Healthy || d.Advice != "") && s.State == jobstatus.Running {
		line("diagnosis", "%s %s", sc.Paint(Yellow, printable.Text(d.Text)), d.Advice)
	}
}

// verdict completes a sentence that begins with the job's name.
func verdict(s jobstatus.Status) (color int, text string) {
	switch {
	case s.State == jobstatus.Failed:
		return Red, "has failed"
	case s.State != jobstatus.Running:
		return Yellow, "is " + string(s.State)
	case s.Diagnosis != nil && s.Diagnosis.Level == jobstatus.Blocked:
		return Red, "needs attention"
	case s.Diagnosis != nil && s.Diagnosis.Level != jobstatus.Healthy, hasWarnings(s):
		return Yellow, "is running with warnings"
	case s.Diagnosis == nil, s.Checkpoints.Committed == nil: // the first release has no diagnosis
		return Yellow, "is running"
	}
	return Green, "is healthy"
}

// hasWarnings reports whether the summary has a line that a healthy job would not have.
func hasWarnings(s jobstatus.Status) bool {
	return len(s.Warnings)+len(recentFailures(s)) > 0 ||
		slices.ContainsFunc(s.Throttles, func(t jobstatus.Throttle) bool { return s.Time.Sub(t.Until) < recently }) ||
		s.SavepointSchedule != nil && s.SavepointSchedule.Error != "" ||
		slices.ContainsFunc(s.Notices, func(n jobstatus.Notice) bool { return n.Warning }) ||
		slices.ContainsFunc(s.Clocks, func(c jobstatus.SourceClock) bool { return c.Advice != "" }) ||
		slices.ContainsFunc(s.Inputs, func(r jobstatus.InputRisk) bool { return r.Level != jobstatus.InputSafe }) ||
		slices.ContainsFunc(s.Members, func(m jobstatus.Member) bool { return m.LeftOut != "" }) ||
		slices.ContainsFunc(s.Deliveries, func(d jobstatus.Delivery) bool { return d.Rejected > 0 }) ||
		slices.ContainsFunc(s.Operators, waitsForInput)
}

// waitsForInput is true if results are held back until somebody writes a record. The other waits end
// by themselves.
func waitsForInput(o jobstatus.Operator) bool {
	return o.Wait != nil && (o.Wait.Reason == jobstatus.WaitQuiet || o.Wait.Reason == jobstatus.WaitNoRecord)
}

// recentFailures omits the old failures of a job that is running.
func recentFailures(s jobstatus.Status) []jobstatus.Failure {
	return slices.DeleteFunc(slices.Clone(s.Failures), func(f jobstatus.Failure) bool {
		return s.State == jobstatus.Running && s.Time.Sub(f.Time) > recently
	})
}

func throttles(line func(name, format string, args ...any), s jobstatus.Status) {
	for _, t := range s.Throttles {
		line("throttled", "%s", t.Text(s.Time))
	}
}

// committedText describes the last committed checkpoint.
func committedText(s jobstatus.Status) string {
	switch c := s.Checkpoints.Committed; {
	case c == nil && (s.State == jobstatus.Running || s.State == jobstatus.Draining):
		return "none committed yet"
	case c == nil: // a job that is starting has not asked Kafka yet
		return "the last one is not known yet"
	case c.IdleAt.IsZero():
		return fmt.Sprintf("%d committed %s ago", c.ID, age(s, c.Time))
	default:
		return fmt.Sprintf("%d committed %s ago, no input since then", c.ID, age(s, c.Time))
	}
}
