package observe

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// fillNotices adds the notices of some subtasks to s.
func fillNotices(s *jobstatus.Status, subtasks []*task.Stats) {
	for _, stats := range subtasks {
		for _, r := range stats.Notices.Read() {
			s.AddNotice(jobstatus.Notice{
				Node: r.Node, Cause: r.Cause.String(), Count: r.Count, MaxSeconds: float64(r.Most) / 1000,
				Location: r.Location,
			})
		}
	}
}

// The least time between two lines about one cause in one node: for a warning, and for a line at
// the level Info.
const warningInterval, noteInterval = time.Minute, 15 * time.Minute

// examineInterval is the least time between two requests for the status of the whole job, while the
// counts of the due notices are unchanged.
//
// A notice is due if its count has grown and its last line is not recent. The job's status may then
// show that it needs no line. An example is a delay: a notice that records of a source were behind
// its watermark, which is harmless unless an operator found them late. Such a notice stays due, and
// would otherwise cause a request at every call of Observe.
const examineInterval = 5 * time.Second

// NoticeLog logs the notices of the subtasks of this instance, with examples. One goroutine uses
// it.
type NoticeLog struct {
	logger   *slog.Logger
	plan     *topology.Plan
	subtasks []*task.Stats
	logged   map[noticeKey]loggedNotice
	// examined has the counts that were due at the last look at the job, and examinedAt its time.
	examined   map[noticeKey]int64
	examinedAt time.Time
}

type noticeKey struct{ node, cause string }

// loggedNotice describes the last line about a notice.
type loggedNotice struct {
	// count is the notice's count in this instance at that time. late is set only for a delay, and
	// is the number of late records downstream of the source (jobstatus.Status.LateBehind).
	count, late int64
	// next is the earliest time of the next line.
	next time.Time
}

// NewNoticeLog returns the log of some subtasks of a plan.
func NewNoticeLog(logger *slog.Logger, plan *topology.Plan, subtasks []*task.Stats) *NoticeLog {
	return &NoticeLog{logger: logger, plan: plan, subtasks: subtasks, logged: map[noticeKey]loggedNotice{}}
}

// Observe logs each notice whose count in this instance has grown since its last line, unless that
// line is recent. It calls job only if there is such a notice. job returns the status of the whole
// job, because a record may be late in another instance than the one that knows the cause.
func (l *NoticeLog) Observe(now time.Time, job func() jobstatus.Status) {
	var own jobstatus.Status
	fillNotices(&own, l.subtasks)
	due := map[noticeKey]int64{}
	for _, n := range own.Notices {
		if key := (noticeKey{n.Node, n.Cause}); n.Count > l.logged[key].count && !now.Before(l.logged[key].next) {
			due[key] = n.Count
		}
	}
	if len(due) == 0 || maps.Equal(due, l.examined) && now.Sub(l.examinedAt) < examineInterval {
		return
	}
	l.examined, l.examinedAt = due, now
	s := job()
	for _, n := range s.ExplainedNotices(false) {
		key := noticeKey{n.Node, n.Cause}
		var late int64 // a delay is logged again only if it may have made further records late
		if cause, _ := notice.Parse(n.Cause); cause.IsDelay() {
			late = s.LateBehind(n.Node)
		}
		// Skip a notice that is not due in this instance, one that needs no attention, and a delay
		// after whose last line no further record was late.
		if due[key] == 0 || n.Text == "" || late > 0 && late == l.logged[key].late {
			continue
		}
		level, interval := slog.LevelInfo, noteInterval
		if n.Warning {
			level, interval = slog.LevelWarn, warningInterval
		}
		// The job's status may be older than this instance's count. The line then reports fewer
		// records, and min keeps the notice due for the rest.
		l.logged[key] = loggedNotice{count: min(due[key], n.Count), late: late, next: now.Add(interval)}
		line := l.line(n)
		l.logger.Log(context.Background(), level, line.Text, append([]any{"cause", n.Cause}, line.Attributes()...)...)
	}
}

// Flush is Observe at the end of an attempt. It does not wait for the time of the next line.
func (l *NoticeLog) Flush(now time.Time, s jobstatus.Status) {
	l.Observe(now.Add(noteInterval), func() jobstatus.Status { return s })
}

// Summary returns a line for each notice of a job with the given subtasks. ended is true if the job
// has read all its input.
func Summary(plan *topology.Plan, subtasks []*task.Stats, ended bool) (lines []notice.Line) {
	var s jobstatus.Status
	FillOperators(&s, plan, subtasks, func(string, int32) Backlog { return Backlog{} })
	l := NewNoticeLog(nil, plan, subtasks)
	for _, n := range s.ExplainedNotices(ended) {
		if n.Text != "" {
			lines = append(lines, l.line(n))
		}
	}
	return lines
}

// line adds an example to a notice that has a text.
func (l *NoticeLog) line(n jobstatus.Notice) notice.Line {
	cause, _ := notice.Parse(n.Cause)
	line, e := notice.Line{Text: n.Text, Warning: n.Warning}, l.example(n.Node, cause)
	line.Example = e.Text
	if e.Source >= 0 && int(e.Source) < len(l.plan.Sources) {
		line.Topic, line.Partition, line.Offset = l.plan.Sources[e.Source].Topic, e.Partition, e.Offset
	}
	// For a join that never matches, a key of each side shows how the two differ.
	if cause == notice.LeftBeforeMatch {
		line.Example = "the left key " + e.Text
		if right := l.example(n.Node, notice.RightBeforeMatch).Text; right != "" {
			line.Example += " and the right key " + right
		}
	}
	return line
}

// example returns an example record for a cause in a node. It prefers the first subtask whose
// example has not been taken before, and otherwise repeats an earlier example.
func (l *NoticeLog) example(node string, cause notice.Cause) notice.Example {
	var chosen *notice.Example
	for _, stats := range slices.Backward(l.subtasks) {
		if e, fresh := stats.Notices.TakeExample(node, cause); fresh || chosen == nil {
			chosen = e
		}
	}
	if chosen == nil {
		return notice.Example{Source: notice.NoSource}
	}
	return *chosen
}
