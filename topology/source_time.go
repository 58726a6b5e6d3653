package topology

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/args"
	"github.com/weirstream/weir/topology/internal/eventtime"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// TimeProperty describes the key time of a source. SourceSpec.Time holds its value.
func TimeProperty() verb.Property {
	return verb.Property{
		Name: "time", Form: verb.Section, Doc: "Gives the source event time and watermarks, which windows and most joins need.",
		Keys: []verb.Property{
			{Name: "from", Doc: "Expression of the event time: a number since the Unix epoch, also in a string, or a time such as 2026-01-31T08:00:00Z or 2026-01-31 08:00:00. A time without an offset is in UTC. The default is the Kafka timestamp."},
			{Name: "unit", Enum: eventtime.Units(), Doc: "Unit of a numeric time.from; ms by default."},
			{Name: "disorder", Required: true, Doc: "How far a record may lie behind the greatest event time of its partition without being late, such as 5s. Results wait that long."},
			{Name: "ahead", Doc: "A record goes to on_error if its event time is more than this after its Kafka timestamp, or, without time.from, after the wall clock; 1h by default."},
			{Name: "idle", Doc: "A partition that is read to its end and has delivered nothing for this long no longer holds the watermark back; 10s by default, or never."},
			{Name: "follow", Enum: []string{"data", "clock"}, Doc: "What the watermark of an idle partition follows: data (the default) follows the partitions with which it shares an operator with state, and counts only records that have been in Kafka for time.idle. clock is the wall clock, which closes windows on a quiet topic but makes records late after an upstream outage."},
		},
	}
}

// Timing tells how the watermark of a source's partitions advances.
type Timing struct {
	// Disorder is subtracted from the greatest event time of a partition.
	Disorder time.Duration
	// Ahead is how far an event time may lie in the future.
	Ahead time.Duration
	// Idle is the time without records after which a partition is idle, and 0 for never.
	Idle time.Duration
	// FollowClock makes the watermark of an idle partition follow the wall clock.
	FollowClock bool
	// Preload makes the initial content of a table due at record.Beginning.
	Preload bool
	// Estimated marks a source without event time. Its watermark is made from Kafka timestamps, and
	// serves only to remove state.
	Estimated bool
}

// IsEventTime reports whether results depend on the watermark. It is false for a nil Timing.
func (t *Timing) IsEventTime() bool { return t != nil && !t.Estimated }

// ClockTolerance is how far an event time may lie in the future before its clock counts as fast. A time
// within Disorder makes no punctual record late, and clocks commonly differ by up to a second.
func (t *Timing) ClockTolerance() time.Duration { return max(t.Disorder, time.Second) }

const defaultAhead, defaultIdle = time.Hour, 10 * time.Second

// estimatedTiming is that of a source without event time that feeds an operator with expiry.
func estimatedTiming() *Timing {
	return &Timing{Ahead: defaultAhead, Idle: time.Minute, FollowClock: true, Estimated: true}
}

// timeExtraction is time.from and time.unit. program is nil for the Kafka timestamp.
type timeExtraction struct {
	scope   *expression.Scope
	program *expression.Program
	unit    string
}

// sourceTime compiles the key time of a source.
func (c *compilation) sourceTime(path string, given verb.Arg, node *SourceNode) {
	if !given.Given() {
		return
	}
	given.Path = path + ".time"
	errorf := func(a verb.Arg, message string, values ...any) { c.fault(a.Path, message, values...) }
	given = args.Check(errorf, given, TimeProperty().Keys)
	node.Time = &Timing{
		Disorder: c.duration(given.Get("disorder"), 0, 0), Ahead: c.duration(given.Get("ahead"), defaultAhead, 0),
		FollowClock: given.Get("follow").Text == "clock",
	}
	if idle := given.Get("idle"); idle.Text != "never" {
		node.Time.Idle = c.duration(idle, defaultIdle, time.Millisecond)
	} else if follow := given.Get("follow"); follow.Given() {
		errorf(follow, "has no effect with idle: never")
	}
	from, unit := given.Get("from"), given.Get("unit")
	node.extraction = timeExtraction{scope: expression.NewScope(node.Shape), unit: cmp.Or(unit.Text, "ms")}
	if from.Given() {
		node.extraction.program = c.compile(from.Path, node.extraction.scope, from.Text)
	} else if unit.Given() {
		errorf(unit, "has no effect without time.from, because Kafka timestamps are in milliseconds")
	}
	if p := node.extraction.program; p != nil && (p.Type() == row.Bool || p.Composed()) {
		errorf(from, "the expression is not a time, expected a number or an RFC 3339 string")
	}
	node.Shape.Timed = true
}

// duration reads a duration of whole milliseconds. It returns otherwise for an absent key.
func (c *compilation) duration(a verb.Arg, otherwise, least time.Duration) time.Duration {
	if !a.Given() {
		return otherwise
	}
	d, err := duration.Parse(a.Text)
	if err != nil || d < least || d%time.Millisecond != 0 {
		c.fault(a.Path, "%q is not a duration of whole milliseconds from %v on, expected one such as 500ms, 5s or 1h", a.Text, least)
	}
	return d
}

// latePolicy reads on_late and late_topic. It returns nil if on_late is absent.
func (c *compilation) latePolicy(path string, s SourceSpec) *ErrorPolicy {
	i := slices.Index(Policies(), s.OnLate)
	topic := cmp.Or(s.LateTopic, s.DeadLetter)
	switch {
	case s.OnLate != "" && i < 0:
		c.fault(path+".on_late", "%q is not a policy%s", s.OnLate, args.OneOf(s.OnLate, Policies()))
	case s.OnLate != "" && !s.Time.Given():
		c.fault(path+".on_late", "has no effect without time")
	case Policy(i) == DeadLetter && topic == "":
		c.fault(path+".late_topic", "is missing, expected the topic for the records that on_late: dead_letter rejects")
	case Policy(i) != DeadLetter && s.LateTopic != "":
		c.fault(path+".late_topic", "has no effect without on_late: dead_letter")
	}
	switch {
	case s.OnLate == "":
		return nil
	case Policy(i) == DeadLetter:
		return &ErrorPolicy{Policy: DeadLetter, Topic: topic}
	}
	return &ErrorPolicy{Policy: Policy(max(i, 0))}
}

// requireLatePolicies reports each source without on_late whose records can be late for an operator.
func (c *compilation) requireLatePolicies() {
	for _, s := range c.graph.Sources {
		i := slices.IndexFunc(c.graph.Operators, func(o OperatorNode) bool {
			return o.compiled.ReportsLate && c.graph.streamsFrom(s.Name, &o)
		})
		if i >= 0 && s.Time != nil && s.OnLate == nil {
			c.fault("sources."+s.Name+".on_late", "is missing: a record more than time.disorder behind its partition can be too late "+
				"for operator %s; expected dead_letter, fail or drop", c.graph.Operators[i].Name)
		}
	}
}

// streamsFrom reports whether records of a source reach o without becoming part of a table.
func (g *Graph) streamsFrom(source string, o *OperatorNode) bool {
	return slices.ContainsFunc(o.inputs(), func(name string) bool {
		if before := g.operator(name); before != nil {
			return !before.Out.Table && before.rows == nil && g.streamsFrom(source, before)
		}
		return name == source && !g.source(name).Shape.Table
	})
}

// readsAsOf reports whether a join reads the rows of a source, or a table made of them, by event time.
func (g *Graph) readsAsOf(source string) bool {
	return slices.ContainsFunc(g.Operators, func(o OperatorNode) bool { return o.compiled.ReportsLate && g.tableFrom(source, &o) })
}

// tableFrom reports whether the changes of a source reach o as a table.
func (g *Graph) tableFrom(source string, o *OperatorNode) bool {
	return slices.ContainsFunc(o.inputs(), func(name string) bool {
		if before := g.operator(name); before != nil {
			return before.Out.Table && g.tableFrom(source, before)
		}
		return name == source && g.source(name).Shape.Table
	})
}

func (g *Graph) source(name string) *SourceNode {
	if i := slices.IndexFunc(g.Sources, func(s SourceNode) bool { return s.Name == name }); i >= 0 {
		return &g.Sources[i]
	}
	return nil
}

// describeTime is Step.Does of the step that assigns event times. Instances compare it.
func (s *SourceNode) describeTime() string {
	from, t := "the Kafka timestamp", s.Time
	if p := s.extraction.program; p != nil {
		from = fmt.Sprintf("%s (%s)", p.Source(), s.extraction.unit)
	}
	idle := "never idle"
	if t.Idle > 0 {
		idle = fmt.Sprintf("idle after %v, following the %s", t.Idle, map[bool]string{false: "data", true: "clock"}[t.FollowClock])
	}
	if t.Preload {
		idle += ", preloaded"
	}
	return fmt.Sprintf("event time from %s, disorder %v, at most %v ahead, %s", from, t.Disorder, t.Ahead, idle)
}

// buildTime builds the step that assigns event times.
func (s *SourceNode) buildTime(ctx OperatorContext) (Operator, error) {
	f := frame(s.extraction.scope, ctx)
	return ctx.each(&eventtime.Assigner{
		From: s.extraction.program, Frame: f, Unit: s.extraction.unit, Ahead: s.Time.Ahead, Now: ctx.Now, Stamp: ctx.Stamp,
		Tolerance: s.Time.ClockTolerance(), Early: ctx.Early, Notices: ctx.Notices,
	}, f), nil
}
