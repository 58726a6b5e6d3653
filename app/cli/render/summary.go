package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/printable"
)

// Summary writes the short status: the verdict on a job, whatever needs attention, and what the job
// has read and written. The verdict says whether the job is healthy, and why not; see
// jobstatus.VerdictOf. Summary fits a healthy job on one screen. before is an earlier status, from
// which Summary computes the rates per second. It may be nil.
func Summary(w io.Writer, sc Screen, s jobstatus.Status, before *jobstatus.Status) error {
	var head, details strings.Builder
	line := lines(&head)
	heading(&head, sc, s)
	line("checkpoint", "%s", committedText(s))
	if s.SavepointSchedule != nil {
		line("savepoints", "%s", scheduleText(sc, s.SavepointSchedule))
	}
	verifications(line, s)

	line = lines(&details)
	backlog(line, s)
	throttles(line, s)
	s.Failures = recentFailures(s)
	// An input risk says that Kafka's retention threatens records that a restore would need. That is
	// routine for a savepoint that Weir took by itself, so the short status omits such risks.
	s.Inputs = slices.DeleteFunc(slices.Clone(s.Inputs), func(r jobstatus.InputRisk) bool { return r.Routine })
	problems(line, sc, s)

	p := page{head: head.String(), tables: summaryTables(s, before)}
	p.details = slices.Collect(strings.Lines(details.String()))
	if jobstatus.VerdictOf(&s).Level == jobstatus.Healthy {
		p.fit()
	}
	return p.write(w)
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
	verdict(b, sc, s)
	line := lines(b)
	line("job", "%s, %s, instance %s, weir %s", s.Job, cmp.Or(s.Guarantee, "no guarantee given"), s.Instance, s.Version)
	state := sc.Paint(stateColor(s.State), string(s.State))
	line("state", "%s%s, up %s %s", state, attemptText(s), age(s, s.Started), because(s))
	if s.Bounded != nil {
		line("until", "%s: %s", s.Bounded.Until, s.Bounded)
	}
	// The diagnosis names what most holds a running job back. That of a healthy job is worth a line
	// only if it has advice.
	if d := s.Diagnosis; d != nil && (d.Level != jobstatus.Healthy || d.Advice != "") && s.State == jobstatus.Running {
		line("diagnosis", "%s %s", sc.Paint(Yellow, printable.Text(d.Text)), d.Advice)
	}
}

// verdict writes the verdict, and a line for each of its causes.
func verdict(b *strings.Builder, sc Screen, s jobstatus.Status) {
	v := jobstatus.VerdictOf(&s)
	color := cmp.Or(map[jobstatus.Level]int{jobstatus.Healthy: Green, jobstatus.Blocked: Red}[v.Level], Yellow)
	fmt.Fprintln(b, sc.Paint(color, cmp.Or(s.Job, "The job")+" "+v.Summary+"."))

	for _, f := range v.Findings {
		if f.Kind != jobstatus.VerdictNotRunning { // the line of the state has that reason
			fmt.Fprintln(b, printable.Text(f.Text))
		}
	}
	fmt.Fprintln(b)
}

// recentFailures omits the old failures of a job that is running.
func recentFailures(s jobstatus.Status) []jobstatus.Failure {
	return slices.DeleteFunc(slices.Clone(s.Failures), func(f jobstatus.Failure) bool {
		return s.State == jobstatus.Running && s.Time.Sub(f.Time) > jobstatus.Recently
	})
}

func throttles(line func(name, format string, args ...any), s jobstatus.Status) {
	for _, t := range s.Throttles {
		line("throttled", "%s", t.Text(s.Time))
	}
}

// committedText describes the last committed checkpoint. A job skips checkpoints while it has no
// input, and sets IdleAt then. The text then adds "no input since then", to explain why the
// checkpoint is old. That would be wrong, and is left out, if a new checkpoint is in progress or if
// input is waiting, for example behind an open transaction.
func committedText(s jobstatus.Status) string {
	switch c := s.Checkpoints.Committed; {
	case c == nil && (s.State == jobstatus.Running || s.State == jobstatus.Draining):
		return "none committed yet"
	case c == nil: // a job that is starting has not asked Kafka yet
		return "the last one is not known yet"
	case c.IdleAt.IsZero() || len(s.Checkpoints.InProgress) > 0, // IdleAt stays until the next commit
		len(s.InputWaits()) > 0:
		return fmt.Sprintf("%d committed %s ago", c.ID, age(s, c.Time))
	default:
		return fmt.Sprintf("%d committed %s ago, no input since then", c.ID, age(s, c.Time))
	}
}
