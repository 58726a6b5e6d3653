package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
)

// A topic has at most the keys of the table that has written it. If an edit gives the topic another
// table, or gives that table other keys, the restore adds the former keys to the scan of the new
// table. The scan then writes a tombstone for each one without a row. Rows and tombstones of one key
// come from one subtask, so they cannot overtake each other.

// formerTable is a stored table whose keys a scan takes over.
type formerTable struct {
	name, topic string
	// formerSink has written the topic, and sink writes it now.
	formerSink, sink string
	// keys translates the keys of the table, and retired those that it lists as retired.
	keys, retired keyTranslation
}

// inherit adds the former keys of a topic to the scan of its table, and reports whether it can.
func (p *backfillPlanner) inherit(in sinkInput) bool {
	streams := writtenTo(p.before, in.Topic)
	if len(streams) != 1 || in.shared || in.Routed || in.delivered || p.mixesKeys(in) {
		return false
	}
	if p.followsExpiry(p.now, in.stream) { // a key without a row may have a final result in the topic
		return false
	}

	table, _ := tablePath(p.before, streams[0])
	if table == "" || expansions(p.before, streams[0])+expansions(p.now, in.stream) > 0 {
		return false
	}

	i := slices.IndexFunc(p.before.Sinks, func(k blueprint.SinkBlueprint) bool { return k.Topic == in.Topic })
	keys, ok := p.translateFormer(table, p.before.Sinks[i].TableKey, in)
	if !ok {
		return false
	}

	retired, ok := p.translateRetired(p.before.Sinks[i].TableKey, in)
	if !ok {
		return false
	}

	t := transitionTo(p.list, in.table)
	t.former = append(slices.Clip(t.former), formerTable{
		name: table, topic: in.Topic, formerSink: p.before.Sinks[i].Name, sink: in.Name, keys: keys, retired: retired,
	})
	p.work.Version = backfill.SecondVersion
	if p.followsExpiry(p.before, streams[0]) {
		p.warn(in, "the topic %s may keep rows of %s that have expired", in.Topic, p.name(streams[0]))
	}
	return true
}

// translateFormer returns the translation of the keys of a stored table, which a sink has written with the
// key expression was.
func (p *backfillPlanner) translateFormer(table, was string, in sinkInput) (keyTranslation, bool) {
	layout, only := keycover.LayoutOf(blueprint.GraphOf(p.now), in.stream), p.onlyKey(in.table)
	formerMaker, maker := p.before.Operator(stepname.Owner(table)), p.now.Operator(stepname.Owner(in.table))
	keys, ok := translateKeys(was, in.TableKey, layout, only)
	switch {
	case was == in.TableKey && p.sinksKeepAnyKey(in.table):
		return keyTranslation{}, true
	case !ok && in.TableKey == "" && maker != nil:
		return translateToTopicKeys(was, maker.Key)
	case !ok && was == "" && formerMaker != nil:
		return translateFromTopicKeys(formerMaker.Key, in.TableKey, layout, only)
	}
	return keys, ok
}

// sinksKeepAnyKey reports whether each sink of a table has a key such as "shop-" + key. The tombstone
// of a former key can then delete no other row.
func (p *backfillPlanner) sinksKeepAnyKey(table string) bool {
	ofTable := func(stream string) bool { return tableOf(p.now, stream) == table }
	return !slices.ContainsFunc(p.now.Sinks, func(k blueprint.SinkBlueprint) bool {
		return slices.ContainsFunc(k.From, ofTable) && !keycover.KeepsAnyKey(k.TableKey)
	})
}

// needsFormerKeys reports whether a topic may have keys that the stored rows of its table do not show.
func (p *backfillPlanner) needsFormerKeys(in sinkInput) bool {
	return !in.replaces || p.listsFormerKeys(in.Topic) || p.changesKey(in) || p.misreadsFormerKeys(in)
}

// listsFormerKeys reports whether an unfinished backfill may still have former keys of a topic.
func (p *backfillPlanner) listsFormerKeys(topic string) bool {
	return p.halfWritten(topic) && p.before.Backfill.Version == backfill.SecondVersion
}

// mixesKeys reports whether one sink of a table computes its keys and another does not. The former
// keys of the second may have any form, which the first could misread.
func (p *backfillPlanner) mixesKeys(in sinkInput) bool {
	ofTable := func(stream string) bool { return tableOf(p.now, stream) == in.table }
	return slices.ContainsFunc(p.now.Sinks, func(k blueprint.SinkBlueprint) bool {
		return (k.TableKey == "") != (in.TableKey == "") && slices.ContainsFunc(k.From, ofTable)
	})
}

// warnOfFormerKeys warns a sink that moves from a table which the job keeps to one that starts empty.
// Such a table has no scan. If the former table is removed, that is reported as a loss.
func (p *backfillPlanner) warnOfFormerKeys(in sinkInput) {
	for _, former := range writtenTo(p.before, in.Topic) {
		table, _ := tablePath(p.before, former)
		stays := slices.ContainsFunc(p.list, func(t Transition) bool { return t.From == table && !t.Empty })
		stillWrites := slices.ContainsFunc(writtenTo(p.now, in.Topic), func(stream string) bool {
			return tableOf(p.now, stream) != "" && p.sameTable(former, stream)
		})
		if table != "" && stays && !stillWrites {
			p.warn(in, keepsFormerKeys, in.Topic, p.name(former))
		}
	}
}

const keepsFormerKeys = "the topic %s keeps the keys that only its former input %s had; " + rebuildOrMove

const rebuildOrMove = "to avoid that, use weir rebuild or write to a new topic"
