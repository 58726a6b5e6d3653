package migrate

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
)

// A topic has at most the keys of the table that has written it. If an edit gives the topic another
// table, or gives that table other keys, the restore adds the former keys to the scan of the new
// table. The scan then writes a tombstone for each one without a row. Rows and tombstones of one key
// come from one subtask, so they cannot overtake each other.

// formerTable is a stored table whose keys a scan takes over.
type formerTable struct {
	name, topic string
	keys        keyTranslation
}

// inherit adds the former keys of a topic to the scan of its table, and reports whether it can.
func (p *backfillPlanner) inherit(in sinkInput) bool {
	streams := writtenTo(p.before, in.Topic)
	if len(streams) != 1 || in.shared || in.Routed || in.delivered || p.mixesKeys(in) || p.missesRows(in.stream) {
		return false
	}

	table, _ := tablePath(p.before, streams[0])
	if table == "" || expansions(p.before, streams[0])+expansions(p.now, in.stream) > 0 {
		return false
	}

	i := slices.IndexFunc(p.before.Sinks, func(k blueprint.SinkBlueprint) bool { return k.Topic == in.Topic })
	layout := keycover.LayoutOf(blueprint.GraphOf(p.now), in.stream)
	keys, ok := translateKeys(p.before.Sinks[i].TableKey, in.TableKey, layout)
	if !ok {
		return false
	}

	t := transitionTo(p.list, in.table)
	t.former = append(slices.Clip(t.former), formerTable{name: table, topic: in.Topic, keys: keys})
	p.work.Version = backfill.SecondVersion
	if forgetsRows(blueprint.VerbsOf(p.now), p.before, table) {
		p.warn(in, "the topic %s keeps the rows of %s that have expired", in.Topic, streams[0])
	}
	return true
}

// needsFormerKeys reports whether a topic may have keys that the stored rows of its table do not show.
func (p *backfillPlanner) needsFormerKeys(in sinkInput) bool {
	listed := p.halfWritten(in.Topic) && p.before.Backfill.Version == backfill.SecondVersion
	return !in.replaces || listed || p.changesKey(in) || p.misreadsFormerKeys(in)
}

// mixesKeys reports whether one sink of a table computes its keys and another does not. The former
// keys of the second may have any form, which the first could misread.
func (p *backfillPlanner) mixesKeys(in sinkInput) bool {
	ofTable := func(stream string) bool { return tableOf(p.now, stream) == in.table }
	return slices.ContainsFunc(p.now.Sinks, func(k blueprint.SinkBlueprint) bool {
		return (k.TableKey == "") != (in.TableKey == "") && slices.ContainsFunc(k.From, ofTable)
	})
}

// missesRows reports whether a stream is made from a table that lacks its expired rows. A key without
// a row may then have a final result in the topic.
func (p *backfillPlanner) missesRows(stream string) bool {
	return slices.ContainsFunc(p.list, func(t Transition) bool {
		owner := stepname.Owner(t.To)
		return p.tables[t.To] != emptyTable && blueprint.Reaches(p.now, owner, []string{stream}) &&
			forgetsRows(blueprint.VerbsOf(p.now), p.before, t.From)
	})
}

// forgetsRows reports whether rows have left a stored table while its readers have kept them.
func forgetsRows(verbs *dag.Registry, b *blueprint.Blueprint, table string) bool {
	return slices.ContainsFunc([]string{table, stepname.Owner(table)}, func(name string) bool {
		o := b.Operator(name)
		if o == nil {
			return false
		}

		state, _ := blueprint.StateOf(verbs, o) // the table would not continue after an error
		f, ok := state.(forgetter)
		return ok && f.Forgets()
	})
}
