package lower

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/relation"
	"github.com/weirstream/weir/internal/sql/tabledef"
)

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

// withEventTime returns the relations whose records get event time.
func withEventTime(outputs []*relation.Output, e *expiry, session connector.Session) map[*relation.Relation]bool {
	var all []*relation.Relation
	for _, out := range outputs {
		all = upstream(all, out.Relation)
	}
	if !session.DeclaredTime && !session.InTimeOrder {
		return whereNeeded(all, e)
	}

	timed := map[*relation.Relation]bool{}
	for _, r := range all {
		timed[r] = r.Timed
	}
	return timed
}

// whereNeeded is the choice of release 23b9540: a WATERMARK counts only if a connected query needs
// it. The timestamps, the TTLs and the state of running jobs depend on that. It makes no step wait.
func whereNeeded(all []*relation.Relation, e *expiry) map[*relation.Relation]bool {
	timed := map[*relation.Relation]bool{}
	for _, r := range all {
		timed[r] = r.Timed && (e.needsEventTime(r) || needsTime(r))
	}
	for _, r := range all {
		if r.Join == nil {
			continue
		}
		for _, side := range []*relation.Side{r.Join.Left, r.Join.Right} {
			timed[side.Input] = timed[side.Input] || side.Input.Timed && expires(side)
		}
	}
	spreadTime(all, timed, func(*relation.Relation) bool { return true })

	// The bounds of a join need event time only before it, so the steps behind it stay as they are.
	for _, r := range all {
		if isBoundedJoin(r) {
			timed[r.Join.Left.Input], timed[r.Join.Right.Input] = true, true
		}
	}
	spreadTime(all, timed, func(r *relation.Relation) bool { return !isBoundedJoin(r) })
	return timed
}

// spreadTime passes event time both ways between each relation that connects accepts and its inputs.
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

func needsTime(r *relation.Relation) bool {
	switch {
	case r.Recognize != nil, r.WindowRows != nil, r.ReadsWatermark():
		return true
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

// batchDisorder holds the watermark back until the input ends.
const batchDisorder = "36500d"

func (l *lowering) eventTime(s section, t *tabledef.Table) {
	s.setExpr("from", t.Time)
	if l.Script.Session.Batch {
		s.set("disorder", batchDisorder)
	} else {
		s.set("disorder", duration(t.Disorder))
	}
	if !l.Script.Session.InTimeOrder {
		s.setDefault("order", "on_demand")
	}
	if l.Local != nil || t.IsFilled() {
		s.setDefault("ahead", "100000d") // the lines of a file have no Kafka timestamps to compare with
	}
	if l.Local != nil {
		s.set("idle", cmp.Or(t.SourceKey("time.idle"), l.Script.Session.Idle, localIdle))
		if follow := t.SourceKey("time.follow"); follow != "" {
			s.set("follow", follow)
		}
	} else if idle := l.Script.Session.Idle; idle != "" {
		s.setDefault("idle", idle)
	}
}

// inEventTime prepares the relations before a step for which a record can be late.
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

// dropLate gives the source of a table a policy for late records, unless it has one.
func (l *lowering) dropLate(r *relation.Relation) {
	if isOfPipeline(r.Table) && r.Table.File == "" { // the pipeline file has its sources
		return
	}
	if source := l.sources.sub(l.built[r].names[0]); source.at(r.Pos).setDefault("on_late", "drop") && l.Local == nil {
		l.report.Warnf(r.Pos, "late records of %s are dropped and counted; "+
			"choose 'weir.on_late' = 'drop', 'dead_letter' or 'fail'", r.Name)
	}
}
