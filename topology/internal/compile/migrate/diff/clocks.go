package diff

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// The clock of a source is where its times come from: a field, or the Kafka timestamp. An edit can
// make the clock jump. If a topic with events of last year loses its event time, the next record is
// a year later than the stored ones, so every key with a TTL would expire at once. This file
// detects such edits, and those that remove a TTL.
//
// ../../doc.go defines "backfill" and "top".

// StaysOnKafkaTime reports whether the step gets Kafka timestamps in both pipelines, so that its
// clock does not jump when it stops sorting. It is false if any of its sources computes its times
// with an expression, or if the stored plan does not tell the clock of one.
func (p Pair) StaysOnKafkaTime() bool {
	g := p.Now.Graph()
	// hadOther is true for a source that had or may have had event time, unless that time was the
	// Kafka timestamp itself. hasOther is true for one that computes its times in the new plan.
	hadOther := func(source string) bool {
		had, known := p.Before.HadEventTime(source)
		return (had || !known) && !p.Before.SortsByKafkaTime(source)
	}
	hasOther := func(source string) bool {
		s := g.Source(source)
		return s == nil || s.Extraction.Program != nil
	}

	return g != nil && !slices.ContainsFunc(inspect.SourcesOf(p.Before, p.Was.Name), hadOther) &&
		!slices.ContainsFunc(inspect.SourcesOf(p.Now, p.Is.Name), hasOther)
}

// JumpsToKafkaTime reports whether Kafka timestamps replace the times of a source that had event
// time. It assumes that the source had event time, and does not check that. Nothing jumps if that
// event time was the Kafka timestamp itself.
func JumpsToKafkaTime(before, now *blueprint.Blueprint, source string) bool {
	g := now.Graph()
	if g == nil || before.SortsByKafkaTime(source) {
		return false
	}
	s := g.Source(source)
	return s != nil && !s.Time.IsEventTime()
}

// ChangedTimeForm looks for a time field whose declared type has changed, as from three fractional
// digits to six, and on whose text the state of a step depends. The same instant then has another
// text than in the stored state. The result is SOURCE.FIELD, or "". OperatorBlueprint.Times lists
// the time fields on which a step depends, and Blueprint.Times has their types.
func ChangedTimeForm(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) string {
	for _, field := range slices.Concat(was.Times, is.Times) {
		source := stepname.Owner(field)
		// The types also differ if only one plan has the source, which is no change of a
		// declaration.
		if before.Times[field] != now.Times[field] && before.Source(source) != nil && now.Source(source) != nil {
			return field
		}
	}
	return ""
}

// EndsTTL reports whether the edit removes the TTL of an aggregate or a top. The result is true
// only if the current row of each key can be computed from the state of the new step, as it can
// from accumulators; see inspect.RowHolderOf. HasTTL examines the stored step, and takes the new
// plan only for the verbs that decode the description of its state.
func (p Pair) EndsTTL() bool {
	return inspect.HasTTL(p.Now, p.Was) && inspect.RowHolderOf(p.Now, p.Is) != nil && !inspect.KeysExpire(p.Is)
}

// EndsFinalRows reports whether the step is the table of an operator whose TTL the edit removes,
// and the rows that have expired remain only in the output of sinks. It reports false if the table
// had a sorted copy or a reader with state. Such a reader would lose the expired rows in its next
// backfill.
//
// An example is a count with a TTL that feeds only HAVING and a sink. Its expired groups stay in
// the topic, and its table can continue as an ordinary one.
func (p Pair) EndsFinalRows() bool {
	// A step that mirrors the table has made its state from the table's rows, so it is such a reader.
	keepsExpired := func(o blueprint.OperatorBlueprint) bool { return slices.Contains(o.Mirrors, p.Was.Name) }
	return p.Was.StateKind == stage.Rows && !p.Was.Copied && p.Owners().EndsTTL() &&
		!slices.ContainsFunc(p.Before.Operators, keepsExpired)
}
