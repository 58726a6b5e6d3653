package lower

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/sql/check/windows"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// A WATERMARK in a script does not by itself give its source event time, which has a cost. This
// file decides which sources need it, and writes their section time in the pipeline file.

// upstream appends r and all relations that it reads, except those that list has.
func upstream(list []*relation.Relation, r *relation.Relation) []*relation.Relation {
	if slices.Contains(list, r) {
		return list
	}
	list = append(list, r)
	for _, in := range r.Inputs() {
		list = upstream(list, in)
	}
	return list
}

// relationsOf returns all relations that the outputs read.
func relationsOf(outputs []*relation.Output) (all []*relation.Relation) {
	for _, out := range outputs {
		all = upstream(all, out.Relation)
	}
	return all
}

// upstreamOfAny returns the relations that match, and all that they read.
func upstreamOfAny(all []*relation.Relation, matches func(*relation.Relation) bool) (list []*relation.Relation) {
	for _, r := range all {
		if matches(r) {
			list = upstream(list, r)
		}
	}
	return list
}

// chooseEventTime decides which relations have event time. A table's WATERMARK takes effect if the
// table is connected with a step that measures time, as a window or a TTL does. Otherwise it is
// ignored, which saves the cost of event time, unless the script's settings ask for it.
// DeclaredTime asks for it directly. InTimeOrder ('weir.order' = 'time') makes steps such as GROUP
// BY wait for the watermark. In a job, as opposed to a local run, it also gives event time to the
// tables without a WATERMARK on whose order a result depends (addKafkaTime).
//
// Beside l.timed, it fills two sets for eventTime. l.timedWithoutTTL has the relations that would
// have event time even without TTLs. In those of l.validTimes, a record without a valid time is an
// error.
func (l *lowering) chooseEventTime() {
	all := relationsOf(l.Outputs)

	// The lowering cannot see which operators of a pipeline file need event time.
	session := l.Script.Session
	always := session.DeclaredTime || session.InTimeOrder || slices.ContainsFunc(l.Script.Tables, isOfPipeline)
	needs := func(r *relation.Relation) bool { return always || needsTime(r) || l.expiry.windows.Closes(r) }

	l.timed = timedFor(all, func(r *relation.Relation) bool { return needs(r) || l.expiry.hasTTL(r) })
	l.timedWithoutTTL = timedFor(all, needs)
	l.validTimes = upstreamOfAny(all, func(r *relation.Relation) bool { return needs(r) || isBoundedJoin(r) })
	if session.InTimeOrder && l.Local == nil {
		l.addKafkaTime(all)
	}
}

// timedFor returns the relations that get event time, given the steps that measure it. Those are
// the relations upstream of such a step. Event time then spreads to all relations that are
// connected with them, because the other readers of a source get its event time too. Only a
// relation whose tables have a WATERMARK (Timed) takes part.
func timedFor(all []*relation.Relation, measures func(*relation.Relation) bool) map[*relation.Relation]bool {
	timed := map[*relation.Relation]bool{}
	for _, r := range upstreamOfAny(all, measures) {
		timed[r] = r.Timed
	}
	spreadTime(all, timed, func(*relation.Relation) bool { return true })

	// A bounded join drops stored rows once a time in its condition has passed. That needs event
	// time only on its inputs, so event time does not spread through the join to the steps
	// downstream.
	for _, r := range all {
		if isBoundedJoin(r) {
			timed[r.Join.Left.Input], timed[r.Join.Right.Input] = true, true
		}
	}
	spreadTime(all, timed, func(r *relation.Relation) bool { return !isBoundedJoin(r) })
	return timed
}

// spreadTime extends timed along the edges of the graph, upstream and downstream, until nothing
// changes. It follows the edge between a relation and an input only if both can have event time
// (Timed), and if connects returns true for that relation.
func spreadTime(all []*relation.Relation, timed map[*relation.Relation]bool, connects func(*relation.Relation) bool) {
	for spreading := true; spreading; {
		spreading = false
		for _, r := range all {
			for _, in := range r.Inputs() {
				if r.Timed && in.Timed && timed[r] != timed[in] && connects(r) {
					timed[r], timed[in], spreading = true, true, true
				}
			}
		}
	}
}

// needsTime reports whether r cannot run without event time, as a window or an interval join
// cannot.
func needsTime(r *relation.Relation) bool {
	switch {
	case r.Recognize != nil, r.WindowRows != nil, r.ReadsWatermark():
		return true
	case listsChanges(r):
		return r.Call.ToChangelog.ShowsTime
	case r.HasTimers():
		return r.Timed || r.Call.Process != nil && r.Call.Process.Sorts
	case r.Join != nil:
		return r.Join.Kind == relation.Interval || r.Join.Kind == relation.AsOf
	case r.Over != nil:
		return !r.Over.OnArrival
	case r.Rank != nil:
		return r.Rank.Window != nil || r.Rank.Kind == relation.First && !r.Rank.OnArrival
	}
	return r.Query != nil && r.Query.Group != nil && r.Query.Group.Window != nil
}

// localIdle is shorter than the default of a job, because a person waits for the windows.
const localIdle = "2s"

// batchDisorder, a century, holds the watermark back until the input ends.
const batchDisorder = "36500d"

// eventTime fills s, which is the section "time" of the source of r. A table without a WATERMARK
// uses its Kafka timestamps. A record without a valid time is an error only if the script asks for
// event time, or if a step needs it for more than a TTL. Otherwise "invalid: keep" gives the record
// the greatest event time of its partition so far.
func (l *lowering) eventTime(s section, r *relation.Relation) {
	t := r.Table
	disorder := int64(windows.KafkaDisorder)
	if t.Time != nil {
		s.setExpr("from", expr.InMillis(t.Time))
		disorder = t.Disorder
		l.chooseTimestamp(s, r)
	}
	if l.Script.Session.Batch {
		s.set("disorder", batchDisorder)
	} else {
		s.set("disorder", duration(disorder))
	}
	// With on_demand, the steps downstream wait for the watermark only where a reader needs it.
	if !l.Script.Session.InTimeOrder {
		s.setDefault("order", "on_demand")
	}
	if t.Time == nil || !slices.Contains(l.validTimes, r) {
		s.setDefault("invalid", "keep")
	}
	// time.ahead limits how far an event time may exceed the Kafka timestamp. This lifts the limit.
	if l.Local != nil || t.IsFilled() {
		s.setDefault("ahead", "100000d") // the lines of a file have no Kafka timestamps to compare with
	}
	if l.Local != nil {
		s.setOption("idle", cmp.Or(t.SourceKey("time.idle"), l.Script.Session.Idle, localIdle))
		if follow := t.SourceKey("time.follow"); follow != "" {
			s.setOption("follow", follow)
		}
	} else if idle := l.Script.Session.Idle; idle != "" {
		s.setDefault("idle", idle)
	} else if l.followsByDefault(r) {
		s.setDefault("follow", "data")
	}
}

// followsByDefault reports whether no step should wait for the table r while it is quiet. That is so
// if its time is only when its records were written, as for PROCTIME(), and it has no idle timeout.
func (l *lowering) followsByDefault(r *relation.Relation) bool {
	t := r.Table
	if t.Time != nil && !relation.IsProcTime(t.Time, nil) || t.SourceKey("time.idle") != "" {
		return false
	}
	for other, isTimed := range l.timed {
		if isTimed && other.Table != nil && other != r {
			return true
		}
	}
	return false
}

// chooseTimestamp decides whether the records keep their Kafka timestamps, which the event time
// would otherwise replace. They do if the WATERMARK serves only TTLs. Adding a TTL to a script then
// changes no result except by expiry. The lines of a file have no Kafka timestamps to keep.
func (l *lowering) chooseTimestamp(s section, r *relation.Relation) {
	if !l.timedWithoutTTL[r] && !r.Table.OnLines() {
		s.setDefault("timestamp", "keep")
	}
}

// inEventTime is called for each step for which a record can be late. It gives the sources of the
// streams upstream a policy for late records. It also warns of each MATCH_RECOGNIZE upstream that
// can hold a match until the input ends, because such a match would be late for the step.
func (l *lowering) inEventTime(step *relation.Relation) {
	for _, r := range upstream(nil, step) {
		switch {
		case r.Recognize != nil && r != step:
			l.warnOfLastMatches(r)
		case r.Table != nil && !r.Updating && l.timed[r]:
			l.dropLate(r)
		}
	}
}

// goesByProcTime reports whether the event time of the table r stands for PROCTIME(). A column that casts
// the Kafka timestamp has the same expression, but with a WATERMARK it is a true event time.
func goesByProcTime(r *relation.Relation) bool {
	isDeclared := func(c relation.Column) bool {
		return c.Name == r.Table.TimeColumn() && relation.IsProcTime(c.Read, nil)
	}
	return r.Table.Time != nil && relation.IsProcTime(r.Table.Time, nil) && !slices.ContainsFunc(r.Columns, isDeclared)
}

// dropLate gives the source of a table a policy for late records, unless it has one.
func (l *lowering) dropLate(r *relation.Relation) {
	// This table reads a stream of a pipeline file, whose sources the script does not write.
	if isOfPipeline(r.Table) && r.Table.File == "" {
		return
	}

	name, isProcTime := l.built[r].names[0], goesByProcTime(r)
	if isProcTime && !slices.Contains(l.ProcTime, name) {
		l.ProcTime = append(l.ProcTime, name)
	}
	if !l.sources.sub(name).at(r.Pos).setDefault("on_late", "drop") {
		return
	}
	l.DefaultLate = append(l.DefaultLate, name)
	if l.Local == nil && !isProcTime {
		l.report.Advise(r.Pos, "late records of "+r.Name+" are dropped and counted; "+
			"choose 'weir.on_late' = 'drop', 'dead_letter' or 'fail'")
	}
}
