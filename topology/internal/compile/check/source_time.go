package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file validates the keys of a source that concern event time, as in
//
//	orders: {topic: orders, time: {from: placed_at, disorder: 5s}, on_late: drop}
//
// dag/source_time.go describes each key. on_late has no default: if a record can be too late for a
// window, the user must say what becomes of it.

// sourceTime compiles the "time" section of a source, if it has one. node.Time gets the settings of
// the watermark, and node.Extraction gets the expression that reads a record's time.
func (c *compilation) sourceTime(path string, given verb.Arg, node *dag.SourceNode) {
	if !given.Given() {
		return
	}
	given.Path = path + ".time"
	errorf := func(a verb.Arg, message string, values ...any) { c.fault(a.Path, message, values...) }
	given = args.Check(errorf, given, dag.TimeProperty().Keys)
	node.Time = &dag.Timing{
		Disorder: c.duration(given.Get("disorder"), 0, 0), Ahead: c.duration(given.Get("ahead"), dag.DefaultAhead, 0),
		FollowClock: given.Get("follow").Text == "clock", FollowTable: given.Get("follow").Text == "table",
		StatesFollow: given.Get("follow").Given() || given.Get("idle").Given(),
	}
	if idle := given.Get("idle"); idle.Text != "never" {
		node.Time.Idle = c.duration(idle, dag.DefaultIdle, time.Millisecond)
	} else if follow := given.Get("follow"); follow.Given() {
		errorf(follow, "has no effect with idle: never")
	}
	from, unit := given.Get("from"), given.Get("unit")
	node.Extraction = dag.TimeExtraction{Scope: expression.NewScope(node.Shape), Unit: cmp.Or(unit.Text, "ms")}
	if from.Given() {
		node.Extraction.Program = c.compile(from.Path, node.Extraction.Scope, from.Text)
	} else if unit.Given() {
		errorf(unit, "has no effect without time.from, because Kafka timestamps are in milliseconds")
	}
	// Neither a boolean nor a list or a map (Composed) can be a time.
	if p := node.Extraction.Program; p != nil && (p.Type() == row.Bool || p.Composed()) {
		errorf(from, "the expression is not a time, expected a number or an RFC 3339 string")
	}
	node.Time.KeepsInvalid = given.Get("invalid").Text == "keep"
	node.KeepsTimestamps = given.Get("timestamp").Text == "keep"
	node.Versions = given.Get("versions").Text == "event_time"
	node.OrderOnDemand = given.Get("order").Text == "on_demand"
	node.PartialWindows = given.Get("partial_windows").Text == "write"
	node.UndatedDeletes = given.Get("deletes").Text == "partition"
	node.Shape.Timed = true
}

// duration parses the option a, and records a fault unless it is a whole number of milliseconds and
// no shorter than least. If the option is absent, the result is the default given as "otherwise".
func (c *compilation) duration(a verb.Arg, otherwise, least time.Duration) time.Duration {
	if !a.Given() {
		return otherwise
	}
	d, err := duration.Parse(a.Text)
	if err != nil || d < least || d%time.Millisecond != 0 {
		c.fault(a.Path, "%q is not a duration of whole milliseconds from %v on, expected one such as 500ms, 5s or 1h",
			a.Text, duration.Format(least))
	}
	return d
}

// latePolicy reads on_late and late_topic. It returns nil if on_late is absent. Without late_topic,
// on_late: dead_letter uses the source's topic for dead letters.
func (c *compilation) latePolicy(path string, s written.SourceSpec) *dag.ErrorPolicy {
	i := slices.Index(dag.Policies(), s.OnLate)
	topic := cmp.Or(s.LateTopic, s.DeadLetter)
	switch {
	case s.OnLate != "" && i < 0:
		c.fault(path+".on_late", "%q is not a policy%s", s.OnLate, args.OneOf(s.OnLate, dag.Policies()))
	// A deduplication judges the records of such a source by their Kafka timestamps, and drop accepts its errors.
	case s.OnLate != "" && dag.Policy(i) != dag.Drop && !s.Time.Given():
		c.fault(path+".on_late", "has no effect without time")
	case dag.Policy(i) == dag.DeadLetter && topic == "":
		c.fault(path+".late_topic", "is missing, expected the topic for the records that on_late: dead_letter rejects")
	case dag.Policy(i) != dag.DeadLetter && s.LateTopic != "":
		c.fault(path+".late_topic", "has no effect without on_late: dead_letter")
	}
	switch {
	case s.OnLate == "":
		return nil
	case dag.Policy(i) == dag.DeadLetter:
		return &dag.ErrorPolicy{Policy: dag.DeadLetter, Topic: topic}
	}
	// i is -1 for an invalid name, which is reported above. The policy is then Fail, which is 0.
	return &dag.ErrorPolicy{Policy: dag.Policy(max(i, 0))}
}

// requireLatePolicies reports each source without on_late whose records can be late for an operator.
func (c *compilation) requireLatePolicies() {
	for _, s := range c.graph.Sources {
		if o := c.graph.LateFor(s.Name); o != nil && s.Time != nil && s.OnLate == nil {
			c.fault("sources."+s.Name+".on_late",
				"is missing: a record more than time.disorder behind its partition can be too late "+
					"for operator %s; expected dead_letter, fail or drop", o.Name)
		}
	}
}
