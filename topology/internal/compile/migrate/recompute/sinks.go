package recompute

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/verb"
)

// A topic that mirrors a table must follow an edit too. If a filter changes from seats > 10 to
// seats > 50, the topic still has the shops with 20 seats, and no change may ever come for them. So
// the backfill writes all rows again, and a tombstone for each key without a result.
//
// That is not always safe: a tombstone could delete the row of another writer, and a service would
// get each row again. This file decides for each input of a sink, and warns of what stays outdated.
//
// The outcomes are:
//
//	nothing       the topic has the right rows already (hasAllRows)
//	filled        the scan writes all rows, as for a new sink or a recreated topic (fill)
//	rewritten     the scan also writes tombstones, as for the filter above (fill)
//	only changes  the topic gets no scan, and the user a warning (whyOnlyChanges)
//	refused       the sink copies an Avro union; with the user's consent, the topic gets no scan
//	an obstacle   a tombstone could delete a valid row (checkTombstones)
//
// ../../doc.go defines "backfill" and "stage".

// sinkInput is a table that a sink writes. TableKey is the sink's own key expression, or "".
type sinkInput struct {
	*blueprint.SinkBlueprint
	// stream is the input of the sink, and table is the stage that stores its rows.
	stream, table string
	// replaces is true if the topic has outdated rows of the same table, so that each scanned key
	// without a result needs a tombstone. shared is true if the topic has another input, whose rows
	// such a tombstone could delete.
	replaces, shared bool
	// delivered is true if a service receives the topic.
	delivered bool
	// served is true if the topic is declared as a view for HTTP reads, which is wrong without all
	// its rows.
	served bool
	// inherits is true if the scan of the table also has the former keys of the topic. Those
	// without a row get a tombstone.
	inherits bool
	// refills is true if the stored pipeline has written the same rows, and the topic has lost them.
	// The scan then writes the rows, and no tombstones.
	refills bool
}

// sink adds an input of a sink to the backfill, unless its topic has the right rows already.
//
// p.tables tells whether a table starts empty, keeps its rows or is recomputed. One that starts empty
// has nothing to scan. An input that is no table is missing from p.tables, and so counts as
// emptyTable too, which is the zero value.
func (p *planner) sink(k *blueprint.SinkBlueprint, stream string) error {
	in := sinkInput{SinkBlueprint: k, stream: stream, table: inspect.TableOf(p.now, stream)}
	if in.table != "" && p.tables[in.table] == emptyTable {
		p.warnOfFormerKeys(in)
	}
	if p.tables[in.table] == emptyTable {
		return nil
	}
	// A topic that has got all rows already needs no scan, unless it was recreated since.
	in.refills = p.hasAllRows(k, stream)
	if in.refills && !hasLostRows(p.before, p.now, k) {
		return nil
	}
	writers := inspect.SinksOfSameTopic(p.now, k.Name)
	in.replaces = !in.refills && p.hasTable(inspect.WrittenTo(p.before, k.Topic), stream)
	in.shared = len(writers) > 1 || len(k.From) > 1
	in.delivered = slices.ContainsFunc(writers, func(s *dag.SinkNode) bool { return s.Delivers() })
	in.served = slices.ContainsFunc(writers, func(s *dag.SinkNode) bool { return s.Served.Given() })
	// inherit adds the topic's former keys to the scan if it can; see sink_keys.go.
	in.inherits = !in.refills && p.needsFormerKeys(in) && p.inherit(in)
	if err := p.checkTombstones(in); err != nil {
		return err
	}
	if p.misreadsFormerKeys(in) {
		// The table forgets its former keys, so that they cause no wrong tombstones.
		p.list.To(in.table).Do(action.DropEntries())
	}

	p.warnOfMovedRows(in)
	if p.changesKey(in) && !in.inherits {
		p.warn(in, "the key has changed, and the topic %s keeps the rows with the former keys; "+rebuildOrMove, k.Topic)
		changes := p.list.To(in.table).Changes
		changes[len(changes)-1].Rekeys = true
	}
	// An unfinished backfill still had former keys to delete, and the new scan cannot take them
	// over.
	if in.replaces && !in.inherits && p.listsFormerKeys(in.Topic) {
		p.refuse(in, "the topic %s may keep keys that the unfinished recomputation would have deleted; "+
			"to avoid that, let it end first", k.Topic)
	}
	p.checkFormerInput(in)
	switch cause, remedy := p.whyOnlyChanges(in); {
	case cause != "":
		p.warn(in, "%s, so a row of %s is written only when it changes; %s", cause, p.name(stream), remedy)
	// A scanned row has no trace, so its value would decide the branch.
	case p.now.Graph().CopiesUnions(k.Name, stream):
		p.refuse(in, "the stored rows of %s lack the branches of their Avro unions, so the topic %s gets a row only "+
			"when it changes; to write all rows, use weir rebuild", p.name(stepname.Owner(in.table)), k.Topic)
	default:
		p.fill(in)
	}
	return nil
}

// hasLostRows reports whether the upsert topic of a sink was deleted and created again, and a
// backfill must write all its rows once more. Clients can read such a topic over HTTP as a view,
// which would be wrong without them.
//
// If the topic feeds a destination such as a database, the destination may still have the rows. The
// topic is then filled only if the sink declares a view.
func hasLostRows(before, now *blueprint.Blueprint, k *blueprint.SinkBlueprint) bool {
	return slices.Contains(before.Recreated, k.Topic) &&
		slices.ContainsFunc(inspect.SinksOfSameTopic(now, k.Name), func(s *dag.SinkNode) bool {
			return s.Served.Given() || s.Destination == nil && now.Graph().WritesRows(s)
		})
}

// hasTable reports whether one of the stored streams comes from the same table as a current one.
func (p *planner) hasTable(stored []string, stream string) bool {
	return slices.ContainsFunc(stored, func(was string) bool { return p.sameTable(was, stream) })
}

// checkTombstones returns an error if a tombstone of a recomputed table could delete a valid row.
func (p *planner) checkTombstones(in sinkInput) error {
	switch {
	// Only a recomputed table can lose keys. One that keeps its rows scans just its current keys, and
	// any that inherit has found safe to add.
	case p.tables[in.table] != recomputedTable:
	// With mixesKeys, another sink writes the table's keys unchanged, and may need the former ones.
	case p.misreadsFormerKeys(in) && !in.inherits && (in.replaces || p.mixesKeys(in)):
		return fmt.Errorf("the keys that the sink %s must delete cannot be derived from the stored keys of %s; "+
			"use weir rebuild or write to a new topic", p.name(in.Name), p.name(stepname.Owner(in.table)))
	case in.replaces && in.shared:
		return fmt.Errorf("a tombstone of %s could delete a row that another input has written to the topic %s",
			p.name(in.stream), in.Topic)
	}
	return nil
}

// whyOnlyChanges tells why a sink must not get the stored rows. Both results are empty if it gets
// them. In a shared topic, the scan could overwrite or delete the rows of another input. A service
// would get each row a second time.
func (p *planner) whyOnlyChanges(in sinkInput) (cause, remedy string) {
	switch {
	// The scan would write a table again to a topic in which another input may have newer rows.
	case (in.replaces || in.refills) && in.shared:
		return "the topic " + in.Topic + " has several inputs", "to write all rows, use a topic for each input"
	// A service is spared the scan, unless the table is recomputed or an unfinished backfill has
	// left the topic half written.
	case in.delivered && p.tables[in.table] == keptTable && !p.halfWritten(in.Topic):
		return "a service receives the topic " + in.Topic, "to deliver all rows, rebuild the table"
	// An unchanged sink moves to another topic; see onlyMoved. It still gets all rows if that topic
	// has rows or keys to correct, is read as a view, or has lost its rows.
	case !in.replaces && !in.inherits && !in.served && !in.refills && p.onlyMoved(in):
		return "only its topic has changed", "to write all rows to " + in.Topic + ", rename the sink in the same deployment"
	}
	return "", ""
}

// fill makes the backfill write all rows of a stream to a sink. If the topic has former keys that
// the scan knows, those without a result get tombstones. fill reports the rows that stay outdated
// or are delivered again.
func (p *planner) fill(in sinkInput) {
	sink, reason := backfill.Sink{Name: in.Name, From: in.stream}, "the topic %s is filled from the rows of %s"
	// within is the last operator that a row must pass for its key to get a tombstone, or "".
	within := ""
	if !in.inherits {
		within = p.lastUnchanged(in.Topic, in.stream)
	}

	switch {
	// The scan cannot find the former keys that a flat_map has made, so it writes no tombstones.
	case in.replaces && p.losesElements(in, within):
		p.refuse(in,
			"the rows of %s come from other lists now, and the topic %s keeps the keys that only the former rows had; "+
				rebuildOrMove, p.name(in.stream), in.Topic)
	case in.replaces || in.inherits:
		// Only a topic that goes to a database can have a Guard, which protects its rows from
		// tombstones whose keys are written in a former notation; see sink_guard.go.
		sink.Tombstones, sink.Within = true, within
		sink.Guard = p.guard(in)
		reason = "the topic %s is rewritten from the rows of %s, with a tombstone for each key without a result"
	}
	p.work.Sinks = append(p.work.Sinks, sink)
	t := p.list.To(in.table)
	t.Changes = append(t.Changes, decision.Change{
		Operator: in.Name, Fate: decision.Computed, Reason: fmt.Sprintf(reason, in.Topic, p.name(p.scan(in.stream))),
	})
	if p.lacksExpired(in.stream) {
		p.warn(in, "the rows of %s that have expired are not written", p.name(in.stream))
	}
	p.reportDeliveries(in)
}

// warnOfMovedRows warns a sink with topic_from (Routed), which chooses a topic for each row. The
// sink computes a row's former topic with the new pipeline, so it misses a move that the edit
// itself causes.
func (p *planner) warnOfMovedRows(in sinkInput) {
	wrote := func(was blueprint.SinkBlueprint) bool { return was.Routed || was.Name == in.Name }
	if in.Routed && slices.ContainsFunc(p.before.Sinks, wrote) {
		p.warn(in, "if this change gives a row of %s another topic, its former topic gets no tombstone; "+
			"to avoid that, write to new topics", p.name(in.stream))
	}
}

// warn adds a warning about an input of a sink. A sink has no transition, so that of its table gets
// the warning.
func (p *planner) warn(in sinkInput, reason string, args ...any) {
	t := p.list.To(in.table)
	t.Changes = append(t.Changes, decision.Change{
		Operator: in.Name, Fate: verb.Kept, Warning: true, Reason: fmt.Sprintf(reason, args...),
	})
}

// hasAllRows reports whether the stored pipeline has written all rows of a stream to the topic of a
// sink, under the same keys. That is not so while a backfill of the sink is unfinished.
func (p *planner) hasAllRows(sink *blueprint.SinkBlueprint, stream string) bool {
	for _, k := range p.before.Sinks {
		for _, was := range k.From {
			if k.Topic == sink.Topic && k.TableKey == sink.TableKey && p.before.Backfill.Sink(k.Name, was) == nil &&
				p.sameRows(was, stream) {
				return true
			}
		}
	}
	return false
}

// onlyMoved reports whether a sink has written all rows of a stream to its former topic. The new
// topic then gets only later changes, and no scan. A copy of a job that starts from a savepoint with
// other output topics thus writes the same records as the original job does after that savepoint.
func (p *planner) onlyMoved(in sinkInput) bool {
	return slices.ContainsFunc(p.before.Sinks, func(was blueprint.SinkBlueprint) bool {
		return was.Name == in.Name && was.TableKey == in.TableKey && p.hasAllRows(&was, in.stream)
	})
}

// changesKey reports whether the topic of a sink has rows of the same table under other keys.
func (p *planner) changesKey(in sinkInput) bool {
	return slices.ContainsFunc(p.before.Sinks, func(was blueprint.SinkBlueprint) bool {
		return was.Topic == in.Topic && was.TableKey != in.TableKey && p.hasTable(was.From, in.stream)
	})
}

// misreadsFormerKeys reports whether a sink computes its key from that of a table whose key has
// changed. The tombstone of a former key could then delete a new row.
//
// Suppose that the sink writes KEY(1), the first part of the table's key, and that key changes from
// [shop] to [shop, 'eu']. The former key [7] has no row now, but its tombstone would get the same key
// 7 as the new row.
func (p *planner) misreadsFormerKeys(in sinkInput) bool {
	was := p.before.Operator(p.list.To(in.table).From)
	// Only a recomputed table with a stored version lists former keys, and those fit if the key is
	// unchanged.
	if was == nil || p.tables[in.table] != recomputedTable || p.sameKeyLayout(was, p.now.Operator(in.table)) {
		return false
	}
	return slices.ContainsFunc(p.now.Graph().Sinks, func(s dag.SinkNode) bool {
		return s.Name == in.Name && s.Inputs[0].Key != nil
	})
}

// sameKeyLayout reports whether two stages Rows have the same key expression, and their owners do
// too.
func (p *planner) sameKeyLayout(was, is *blueprint.OperatorBlueprint) bool {
	did, does := p.before.Operator(stepname.Owner(was.Name)), p.now.Operator(stepname.Owner(is.Name))
	return was.Key == is.Key && did.Key == does.Key
}

// halfWritten reports whether an unfinished backfill writes to a topic.
func (p *planner) halfWritten(topic string) bool {
	return slices.ContainsFunc(p.before.Sinks, func(k blueprint.SinkBlueprint) bool {
		scanned := func(from string) bool { return p.before.Backfill.Sink(k.Name, from) != nil }
		return k.Topic == topic && slices.ContainsFunc(k.From, scanned)
	})
}

// lastUnchanged returns the last operator before a stream that all former rows of the topic have
// passed in the same way, or "". A row that it drops was never in the topic, and needs no
// tombstone.
//
// In shops -> filter: open -> filter: seats > 50, after an edit of the second filter, that is the
// first. Closed shops then get no tombstones.
func (p *planner) lastUnchanged(topic, stream string) string {
	if p.halfWritten(topic) { // it may still have the rows of a pipeline before the stored one
		return ""
	}
	_, steps := inspect.TablePath(p.now, stream)
	for _, o := range steps {
		bypasses := func(former string) bool {
			_, did := inspect.TablePath(p.before, former)
			return !slices.ContainsFunc(did, func(was *blueprint.OperatorBlueprint) bool { return p.sameRows(was.Name, o.Name) })
		}
		if !slices.ContainsFunc(inspect.WrittenTo(p.before, topic), bypasses) {
			return o.Name
		}
	}
	return ""
}

// losesElements reports whether the topic of a sink may have keys that a scan cannot find, because
// flat_map made them of lists that have changed. within is the result of lastUnchanged. A flat_map
// up to that operator still gives the same keys, so only later ones count.
func (p *planner) losesElements(in sinkInput, within string) bool {
	unchanged := inspect.Expansions(p.now, within)
	expanded := func(former string) bool { return inspect.Expansions(p.before, former) > unchanged }
	return inspect.Expansions(p.now, in.stream) > unchanged ||
		slices.ContainsFunc(inspect.WrittenTo(p.before, in.Topic), expanded)
}
