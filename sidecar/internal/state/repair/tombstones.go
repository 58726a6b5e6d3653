package repair

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A database can take two different keys for one row, as '070' and '70' in an integer column. If a
// repair deletes the first and writes the second, the tombstone can remove the right row. This file
// asks the database whether it merges keys in that way. If so, the repair waits until the database
// has applied the tombstones, and then writes all rows again; see correct/rewrite.go.

// DeletesInDatabase reports whether the tombstones of a topic delete rows in a database table.
func DeletesInDatabase(g *topology.Graph, topic string) bool {
	return slices.ContainsFunc(g.ReadingBack(), func(s *topology.SinkNode) bool {
		return s.Topic == topic && topology.DestinationOf(s).Table.Upserts()
	})
}

// ReachesDatabase reports whether the tombstones of the repair r can delete rows in a database table.
func ReachesDatabase(g *topology.Graph, r *checkpoint.Repair) bool {
	return slices.ContainsFunc(r.Outputs, func(c checkpoint.Correction) bool { return DeletesInDatabase(g, c.Topic) })
}

// databasePoll is the time between two reads of a database's offsets.
const databasePoll = 200 * time.Millisecond

// tombstoneEffect tells what the tombstones of a correction have done to a database.
type tombstoneEffect uint8

const (
	// ownRowsOnly means that each tombstone deletes at most the row of its own key.
	ownRowsOnly tombstoneEffect = iota
	// effectUnknown means that the repair waits for the database.
	effectUnknown
	// otherRowsToo means that the database has applied all tombstones, and may lack right rows.
	otherRowsToo
)

// awaitsRewrite reports whether the next attempt begins to write the rows of a topic again. That
// is so if judgeTombstones has asked for it (Rewrite), the rewrite has not begun (RewriteTo is nil),
// and the topic is not left out of the corrections (Skipped has no reason).
func awaitsRewrite(c checkpoint.Correction) bool {
	return c.Rewrite && c.RewriteTo == nil && c.Skipped == ""
}

// hasNewTombstones reports whether the first pass over a topic has ended, and has deleted rows.
func hasNewTombstones(c *checkpoint.Correction) bool {
	return c.Finished() && c.Deleted > 0 && !c.Rewrite
}

// judgeTombstones marks the outputs whose rows must be written again. It reports whether the repair
// may end as far as its tombstones are concerned.
func judgeTombstones(outputs []checkpoint.Correction, effects map[string]tombstoneEffect) bool {
	harmless := true
	for i := range outputs {
		if c := &outputs[i]; hasNewTombstones(c) {
			c.Rewrite = effects[c.Topic] == otherRowsToo
			harmless = harmless && effects[c.Topic] == ownRowsOnly
		}
	}
	return harmless && !slices.ContainsFunc(outputs, awaitsRewrite)
}

// Databases finds out whether the tombstones of a repair may have deleted the rows of other keys.
// One goroutine uses it.
type Databases struct {
	tracker *Tracker
	// sinks has, by topic, the sinks whose databases have not answered yet.
	sinks map[string]*topology.SinkNode
	// ends has, by topic, the offsets that the database must reach. They are set only once. If they
	// moved on with the job's new results, a database with a steady lag would never reach them.
	ends    map[string][]record.Position
	failing seldom.Log
}

// AwaitDatabases keeps the corrections from ending before Databases.Check has succeeded. It marks
// the effect of the tombstones as unknown for each sink that writes to a database table. Call it
// before any subtask reports a checkpoint. It does nothing unless the attempt is correcting.
func (t *Tracker) AwaitDatabases(g *topology.Graph) *Databases {
	d := &Databases{tracker: t, sinks: map[string]*topology.SinkNode{}, ends: map[string][]record.Position{}}
	if t == nil || !t.Progress().In(checkpoint.Correcting) {
		return d
	}
	for _, sink := range g.ReadingBack() {
		if topology.DestinationOf(sink).Table != nil {
			d.sinks[sink.Topic] = sink
			t.setEffect(sink.Topic, effectUnknown)
		}
	}
	return d
}

// setEffect records what the tombstones of a topic have done to its database. It replaces the map
// instead of changing it. A checkpoint keeps the map from its first report, because its summary must
// not change between its manifest and its commit. So the new effect applies only to later ones.
func (t *Tracker) setEffect(topic string, effect tombstoneEffect) {
	t.mu.Lock()
	defer t.mu.Unlock()
	effects := map[string]tombstoneEffect{}
	maps.Copy(effects, t.mu.effects)
	effects[topic] = effect
	t.mu.effects = effects
}

// Check waits for the databases of the topics whose corrections are committed. It reports whether
// the repair needs a checkpoint to go on.
func (d *Databases) Check(ctx context.Context, log *slog.Logger) (needsCheckpoint bool) {
	last := d.tracker.committed()
	for _, c := range last.repair.Corrected() {
		sink := d.sinks[c.Topic]
		if sink == nil || !hasNewTombstones(&c) {
			continue
		}
		if d.ends[c.Topic] == nil {
			d.ends[c.Topic] = correctedEnds(&c, last.written)
		}

		effect, err := effectOn(ctx, sink, d.ends[c.Topic])
		if err != nil {
			if ctx.Err() == nil {
				d.failing.Warn(log, "the repair cannot query the database; retrying", "sink", sink.Name, "error", err)
			}
			return false
		}
		d.tracker.setEffect(c.Topic, effect)
		delete(d.sinks, c.Topic)
	}
	return awaitsDatabase(last.repair)
}

// awaitsDatabase reports whether only a database keeps the repair r from ending: the subtasks have
// finished their corrections, and those included tombstones.
func awaitsDatabase(r *checkpoint.Repair) bool {
	sum := total(r)
	return r.In(checkpoint.Correcting) && !r.Done && sum.Finished() && sum.Deleted > 0
}

// correctedEnds returns an offset after the corrections for each partition.
func correctedEnds(c *checkpoint.Correction, w *checkpoint.Written) (ends []record.Position) {
	for partition, end := range w.Topic(c.Topic).Ends {
		ends = append(ends, record.Position{Topic: c.Topic, TopicID: c.TopicID, Partition: int32(partition), Offset: end})
	}
	return ends
}

// effectOn finds out what the tombstones may have done to the database of sink. If the database
// keeps all keys apart, it returns ownRowsOnly at once. Otherwise it waits until the database has
// written the records before ends, and returns otherRowsToo.
func effectOn(ctx context.Context, sink *topology.SinkNode, ends []record.Position) (tombstoneEffect, error) {
	to := topology.DestinationOf(sink).Open(destination.Env{Logger: slog.New(slog.DiscardHandler)})
	defer to.Close()

	database := to.(destination.KeyMerger)
	if merges, err := database.MergesKeys(ctx); err != nil || !merges {
		return ownRowsOnly, err
	}
	for {
		if written, err := database.HasWritten(ctx, ends); err != nil || written {
			return otherRowsToo, err
		}
		if err := sleep.For(ctx, databasePoll); err != nil {
			return effectUnknown, err
		}
	}
}
