package migrate

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/topology/internal/blueprint"
	"github.com/weirstream/weir/topology/internal/dag"
)

// sink adds an input of a sink to the backfill, unless its topic has the right rows already.
func (p *backfillPlanner) sink(k *blueprint.SinkBlueprint, from string) error {
	table := tableOf(p.now, from)
	if p.tables[table] == emptyTable || p.written(k, from) {
		return nil
	}
	if p.changesKey(k, from) {
		p.warn(k, from, "the key has changed, and the topic %s keeps the rows with the former keys; "+
			"to avoid that, write to a new topic", k.Topic)
	}
	replaces := slices.ContainsFunc(writtenTo(p.before, k.Topic), func(was string) bool { return p.sameTable(was, from) })
	shared := len(writtenTo(p.now, k.Topic)) > 1
	switch {
	case p.misreadsFormerKeys(k, table):
		return fmt.Errorf("the key of the sink %s cannot be computed from the former keys of %s", k.Name, blueprint.OwnerOf(table))
	case replaces && shared && p.tables[table] == recomputedTable:
		return fmt.Errorf("a tombstone of %s could delete a row that another input has written to the topic %s", from, k.Topic)
	case replaces && shared:
		p.warn(k, from, "the topic %s has several inputs, so a row of %s is written only when it changes; "+
			"to write all rows, use a topic for each input", k.Topic, from)
	case p.delivered(k.Topic) && p.tables[table] == keptTable && !p.halfWritten(k.Topic):
		p.warn(k, from, "a service receives the topic %s, so a row of %s is written only when it changes; "+
			"to deliver all rows, rebuild the table", k.Topic, from)
	case !replaces && p.onlyMoved(k, from):
		p.warn(k, from, "only its topic has changed, so a row of %s is written only when it changes; "+
			"to write all rows to %s, rename the sink in the same deployment", from, k.Topic)
	default:
		p.fill(k, from, replaces)
	}
	return nil
}

// fill gives all rows of a stream to a sink. replaces is true if its topic has rows of the same table.
func (p *backfillPlanner) fill(k *blueprint.SinkBlueprint, from string, replaces bool) {
	sink, reason := backfill.Sink{Name: k.Name, From: from}, "the topic %s is filled from the rows of %s"
	if replaces {
		sink.Tombstones, sink.Within = true, p.lastUnchanged(k.Topic, from)
		reason = "the topic %s is rewritten from the rows of %s, with a tombstone for each key without a result"
	}
	p.work.Sinks = append(p.work.Sinks, sink)
	t := transitionTo(p.list, tableOf(p.now, from))
	t.Changes = append(t.Changes, Change{Operator: k.Name, Fate: Computed, Reason: fmt.Sprintf(reason, k.Topic, p.scan(from))})
	if former := writtenTo(p.before, k.Topic); !replaces && len(former) > 0 && len(writtenTo(p.now, k.Topic)) == 1 {
		p.warn(k, from, "the topic %s keeps the keys that only its former input %s had; to avoid that, write to a new topic",
			k.Topic, former[0])
	}
	if p.delivered(k.Topic) {
		p.warn(k, from, "the job delivers every row of %s with a new id; to avoid that, remove deliver until the backfill has ended", from)
	}
}

// warn adds a warning about an input of a sink.
func (p *backfillPlanner) warn(k *blueprint.SinkBlueprint, from, reason string, args ...any) {
	t := transitionTo(p.list, tableOf(p.now, from))
	t.Changes = append(t.Changes, Change{Operator: k.Name, Fate: Kept, Warning: true, Reason: fmt.Sprintf(reason, args...)})
}

// written reports whether the stored pipeline has written all rows of a stream to the topic of a
// sink, under the same keys.
func (p *backfillPlanner) written(sink *blueprint.SinkBlueprint, stream string) bool {
	for _, k := range p.before.Sinks {
		for _, was := range k.From {
			if k.Topic == sink.Topic && k.TableKey == sink.TableKey && p.before.Backfill.Sink(k.Name, was) == nil && p.sameRows(was, stream) {
				return true
			}
		}
	}
	return false
}

// onlyMoved reports whether a sink has written all rows of a stream to its former topic. It then
// gets only later changes, so that a job from a savepoint writes the same records as the original.
func (p *backfillPlanner) onlyMoved(k *blueprint.SinkBlueprint, stream string) bool {
	return slices.ContainsFunc(p.before.Sinks, func(was blueprint.SinkBlueprint) bool {
		return was.Name == k.Name && was.TableKey == k.TableKey && p.written(&was, stream)
	})
}

// changesKey reports whether the topic of a sink has rows of the same table under other keys.
func (p *backfillPlanner) changesKey(k *blueprint.SinkBlueprint, from string) bool {
	sameTable := func(was string) bool { return p.sameTable(was, from) }
	return slices.ContainsFunc(p.before.Sinks, func(was blueprint.SinkBlueprint) bool {
		return was.Topic == k.Topic && was.TableKey != k.TableKey && slices.ContainsFunc(was.From, sameTable)
	})
}

// misreadsFormerKeys reports whether a sink computes its key from that of a table whose key has
// changed. The tombstone of a former key could then delete a new row.
func (p *backfillPlanner) misreadsFormerKeys(k *blueprint.SinkBlueprint, table string) bool {
	was := p.before.Operator(blueprint.OwnerOf(transitionTo(p.list, table).From))
	if p.tables[table] != recomputedTable || was == nil || was.Key == p.now.Operator(blueprint.OwnerOf(table)).Key {
		return false
	}
	return slices.ContainsFunc(p.now.Graph.Sinks, func(s dag.SinkNode) bool { return s.Name == k.Name && s.Inputs[0].Key != nil })
}

// halfWritten reports whether an unfinished backfill writes to a topic.
func (p *backfillPlanner) halfWritten(topic string) bool {
	return slices.ContainsFunc(p.before.Sinks, func(k blueprint.SinkBlueprint) bool {
		scanned := func(from string) bool { return p.before.Backfill.Sink(k.Name, from) != nil }
		return k.Topic == topic && slices.ContainsFunc(k.From, scanned)
	})
}

// delivered reports whether a service receives the records of a topic.
func (p *backfillPlanner) delivered(topic string) bool {
	return slices.ContainsFunc(p.now.Sinks, func(k blueprint.SinkBlueprint) bool { return k.Topic == topic && k.Deliver })
}

// lastUnchanged returns backfill.Sink.Within for a stream that is written to a topic.
func (p *backfillPlanner) lastUnchanged(topic, stream string) string {
	if p.halfWritten(topic) { // it may still have the rows of a pipeline before the stored one
		return ""
	}
	_, steps := tablePath(p.now, stream)
	for _, o := range steps {
		bypasses := func(former string) bool {
			_, did := tablePath(p.before, former)
			return !slices.ContainsFunc(did, func(was *blueprint.OperatorBlueprint) bool { return p.sameRows(was.Name, o.Name) })
		}
		if !slices.ContainsFunc(writtenTo(p.before, topic), bypasses) {
			return o.Name
		}
	}
	return ""
}
