package recompute

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/keycover"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/internal/compile/migrate/sinkkeys"
)

// Suppose that a sink has written the table all_shops, and now writes open_shops. Its topic still
// has the closed shops, and the new table does not know their keys.
//
// Each row in the topic came from the former table, so that table's stored keys cover all rows that
// may need deleting. If an edit gives the topic another table, or gives that table other keys, the
// restore adds those former keys to the scan of the new table. The scan then writes a tombstone for
// each one without a row. Rows and tombstones of one key come from one subtask, so they cannot
// overtake each other.
//
// ../../doc.go defines "backfill".

// inherit adds the former keys of a topic to the scan of its table, and reports whether it can.
// Each key without a row gets a tombstone, so inherit declines wherever that could delete a valid
// row.
//
// in is one input of a sink; see sinks.go. The topic must have one input before and after the edit,
// and be neither chosen for each record (Routed) nor delivered to a service. No flat_map may lie
// between either table and the sink (inspect.Expansions counts them), because the keys of its results
// are not those of the table.
func (p *planner) inherit(in sinkInput) bool {
	streams := inspect.WrittenTo(p.before, in.Topic)
	// With several inputs, a tombstone could delete the row of another input. With Routed, the
	// former topic of a key is unknown. A service would receive each tombstone.
	if len(streams) != 1 || in.shared || in.Routed || in.delivered || p.mixesKeys(in) {
		return false
	}
	// If rows expire on the way to the sink, a key without a stored row may still have a valid, final
	// result in the topic.
	if p.followsExpiry(p.now, in.stream) {
		return false
	}

	table, _ := inspect.TablePath(p.before, streams[0])
	if table == "" || inspect.Expansions(p.before, streams[0])+inspect.Expansions(p.now, in.stream) > 0 {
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

	t := p.list.To(in.table)
	t.DoAlso(action.InheritKeys{
		Name: table, Topic: in.Topic, FormerSink: p.before.Sinks[i].Name, Sink: in.Name, Keys: keys, Retired: retired,
	})
	p.work.Version = backfill.SecondVersion
	if p.followsExpiry(p.before, streams[0]) {
		p.warn(in, "the topic %s may keep rows of %s that have expired", in.Topic, p.name(streams[0]))
	}
	return true
}

// translateFormer returns a translation that turns each key of the stored table into the key of the
// new table that gives the same key in the topic. The zero Translation changes no key. The bool is
// false if there is no translation.
//
// The parameter was is the former key expression of the sink, and in.TableKey is the new one. Each
// is empty for a sink that writes the keys of its table as they are. The variable layout describes
// the parts of the new table's key.
func (p *planner) translateFormer(table, was string, in sinkInput) (sinkkeys.Translation, bool) {
	layout, only := keycover.LayoutOf(p.now.Graph(), in.stream), p.onlyKey(in.table)
	formerMaker, maker := p.before.Operator(stepname.Owner(table)), p.now.Operator(stepname.Owner(in.table))
	keys, ok := sinkkeys.Translate(was, in.TableKey, layout, only)
	switch {
	// A key such as "shop-" + key is unchanged, and works for the keys of any table.
	case was == in.TableKey && p.sinksKeepAnyKey(in.table):
		return sinkkeys.Translation{}, true
	// The key expression moves from the sink into the operator that makes the table.
	case !ok && in.TableKey == "" && maker != nil:
		return sinkkeys.TranslateToTopicKeys(was, maker.Key)
	// The key expression moves the other way.
	case !ok && was == "" && formerMaker != nil:
		return sinkkeys.TranslateFromTopicKeys(formerMaker.Key, in.TableKey, layout, only)
	}
	return keys, ok
}

// sinksKeepAnyKey reports whether each sink of a table turns different keys into different keys,
// whatever their parts, as "shop-" + key does. The tombstone of a former key can then delete no
// other row.
func (p *planner) sinksKeepAnyKey(table string) bool {
	ofTable := func(stream string) bool { return inspect.TableOf(p.now, stream) == table }
	return !slices.ContainsFunc(p.now.Sinks, func(k blueprint.SinkBlueprint) bool {
		return slices.ContainsFunc(k.From, ofTable) && !keycover.KeepsAnyKey(k.TableKey)
	})
}

// needsFormerKeys reports whether a topic may have keys that the stored rows of its table do not
// show. That is so if the table has not written the topic before, if a backfill was still deleting
// keys, or if the key of the sink or of the table has changed.
func (p *planner) needsFormerKeys(in sinkInput) bool {
	return !in.replaces || p.listsFormerKeys(in.Topic) || p.changesKey(in) || p.misreadsFormerKeys(in)
}

// listsFormerKeys reports whether an unfinished backfill may still have former keys of a topic.
// inherit sets SecondVersion, so a backfill of the first version has none.
func (p *planner) listsFormerKeys(topic string) bool {
	return p.halfWritten(topic) && p.before.Backfill.Version == backfill.SecondVersion
}

// mixesKeys reports whether one sink of a table computes its keys and another does not. All sinks of
// a table get the same scan. The former keys that it has for the second sink may have any form, and
// the first sink's expression could turn one into the key of a valid row, and so delete that row.
func (p *planner) mixesKeys(in sinkInput) bool {
	ofTable := func(stream string) bool { return inspect.TableOf(p.now, stream) == in.table }
	return slices.ContainsFunc(p.now.Sinks, func(k blueprint.SinkBlueprint) bool {
		return (k.TableKey == "") != (in.TableKey == "") && slices.ContainsFunc(k.From, ofTable)
	})
}

// warnOfFormerKeys warns if a sink moves from a table which the job keeps to one that starts empty.
// The new table has no scan, so nothing deletes the former keys from the topic. If the former table
// is removed, no warning is needed, because the removal is already reported as a loss.
func (p *planner) warnOfFormerKeys(in sinkInput) {
	for _, former := range inspect.WrittenTo(p.before, in.Topic) {
		table, _ := inspect.TablePath(p.before, former)
		stays := slices.ContainsFunc(p.list, func(t decision.Transition) bool { return t.From == table && !t.Empty })
		stillWrites := slices.ContainsFunc(inspect.WrittenTo(p.now, in.Topic), func(stream string) bool {
			return inspect.TableOf(p.now, stream) != "" && p.sameTable(former, stream)
		})
		// The former input was a table, which the job keeps but no longer writes to this topic.
		if table != "" && stays && !stillWrites {
			p.refuseFormerKeys(in, former)
		}
	}
}

const rebuildOrMove = "to avoid that, use weir rebuild or write to a new topic"

// onlyKey returns the key expression of a table whose key is a constant, as for a count without
// GROUP BY. It returns "" for other tables. That includes a join and a verb with KeyMeans, whose
// results may have other keys than the expression gives.
func (p *planner) onlyKey(table string) string {
	o := p.now.Graph().Operator(stepname.Owner(table))
	if o == nil || o.Key == nil || o.Compiled.TwoInputs != nil || o.Compiled.KeyMeans != "" {
		return ""
	}
	if key := keycover.AsSQL(o.Key.Program.Source()); key != nil && key.Constant() {
		return o.Key.Program.Source()
	}
	return ""
}

// translateRetired returns the translation of the retired keys. was is the former key expression of
// the sink.
//
// Suppose that an edit has changed a constant in that key from 'eu' to 'us'. No row can have an
// 'eu' key any more, so its backfill lists those keys as retired, in the form that the topic has.
// If a second edit returns to 'eu' before that backfill ends, they have rows again, and must become
// keys of the new table. A key without a constant column has retired nothing.
func (p *planner) translateRetired(was string, in sinkInput) (sinkkeys.Translation, bool) {
	key := keycover.AsSQL(was)
	// No translation is needed unless both sinks compute their keys, and an unfinished backfill may
	// still list keys of the topic.
	if key == nil || in.TableKey == "" || !p.listsFormerKeys(in.Topic) {
		return sinkkeys.Translation{}, true
	}
	names, values := sinkkeys.Columns(key)
	if !slices.ContainsFunc(values, (*expr.Expr).Constant) {
		return sinkkeys.Translation{}, true
	}

	layout := keycover.LayoutOf(p.now.Graph(), in.stream)
	// A retired key is a key of the topic, such as {"region":"eu","id":7}. So solve as if the
	// former table had that key, and its sink had copied each column.
	before := keycover.AsSQL(sinkkeys.AsExpression(sinkkeys.TopicKey(names, values)))
	return sinkkeys.Solve(before, keycover.AsSQL(in.TableKey), "key", layout, p.onlyKey(in.table))
}
