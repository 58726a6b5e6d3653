package restore

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/monitor/lasting"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// An attempt starts with the damage of the last checkpoint, even if it restores an older state,
// because the output topics do not go back. This file applies repairs and edits to that list.
// damage_found.go finds the new entries.

// damageHeir derives the damage at the start of an attempt.
type damageHeir struct {
	settings *settings.Settings
	at       *draft
	// last is the checkpoint that the attempt follows. It is the zero manifest for a new job.
	last *checkpoint.Manifest
}

// start returns the values for the attempt's lasting.Keeper. found has the new damage.
//
// The order matters. A repair that has ended covers only what it began with, and a repair that
// begins now does not cover the losses that this same attempt accepts.
func (h damageHeir) start(found []damage.Entry) lasting.Start {
	list := h.last.Damage
	if r := h.last.Repair; r.In(checkpoint.Correcting) && r.Done {
		list = h.add(list.EndRepair(r.ID, correctedBy(r)), h.leftBy(r))
	}
	if saved := h.savepoint(); saved != nil {
		list = list.Merge(saved.Damage)
	}
	list = list.WithTopics(h.topicsAfterEdit)
	if h.at.began != nil && h.at.Repair != nil {
		list = list.BeginRepair(h.at.Repair.ID, h.replays)
	}
	if r := h.at.uncorrected; r != nil {
		list = h.add(list, h.leftBy(r))
	}

	start := lasting.Start{
		Damage: h.add(list, found), Totals: h.last.Totals, Replays: h.at.Repair.In(checkpoint.Replaying),
		Late: lasting.NewLateJudge(h.settings.Graph, h.at.Repair, h.at.WrittenBefore),
	}
	for _, topic := range lasting.TopicsOf(h.settings.Graph, "") {
		if repair.AllowsRebuild(h.settings) && topology.UseOf(h.settings.Graph, topic).Upserts {
			start.Rebuildable = append(start.Rebuildable, topic)
		}
	}
	return start
}

func (h damageHeir) add(list damage.List, found []damage.Entry) damage.List {
	for _, e := range found {
		h.settings.Logger.Warn("the results are damaged: "+e.Text, "topics", e.Topics)
		list = list.Add(e, time.Now())
	}
	return list
}

// savepoint returns the savepoint whose state the attempt restores, or nil.
func (h damageHeir) savepoint() *checkpoint.Savepoint {
	if h.at.began != nil {
		return h.at.began.From
	}
	return h.at.restoredSavepoint()
}

// restoredSavepoint returns the savepoint that is the base of the draft, or nil.
func (at *draft) restoredSavepoint() *checkpoint.Savepoint {
	if s, isSavepoint := at.entries.State.(stored.Savepoint); isSavepoint {
		return s.Savepoint
	}
	return nil
}

// formerOutputs returns the outputs of the last checkpoint, or else those of the restored savepoint.
func (at *draft) formerOutputs(last *checkpoint.Manifest) []checkpoint.Topic {
	if saved := at.restoredSavepoint(); saved != nil && last.Outputs == nil {
		return saved.Outputs
	}
	return last.Outputs
}

func hasTopic(list []checkpoint.Topic, name string) bool {
	return slices.ContainsFunc(list, func(t checkpoint.Topic) bool { return t.Topic == name })
}

// topicsAfterEdit leaves out the topics of e that the job no longer writes. It adds each new topic
// that gets results from the same source, if that topic takes the place of another, or has upserts
// and so may be filled from the damaged state. It adds none that a repair computes from whole input.
func (h damageHeir) topicsAfterEdit(e damage.Entry) []string {
	g := h.settings.Graph
	sinks := lasting.TopicsOf(g, "")
	topics := slices.DeleteFunc(slices.Clone(e.Topics), func(topic string) bool {
		return !hasTopic(h.at.Outputs, topic) && !slices.Contains(sinks, topic)
	})
	if e.Source == "" && e.Kind != damage.Input {
		return topics
	}

	hasLeftOut := len(topics) < len(e.Topics)
	for _, topic := range lasting.TopicsOf(g, e.Source) {
		isNew := !hasTopic(h.at.formerOutputs(h.last), topic) && !slices.Contains(topics, topic)
		isWhole := (e.Kind == damage.Input || e.Kind == damage.Deletes || e.Kind == damage.Late) && h.replays(e, topic)
		if isNew && (hasLeftOut || topology.UseOf(g, topic).Upserts) && !isWhole {
			topics = append(topics, topic)
		}
	}
	return topics
}

// replays reports whether the attempt begins a repair that computes a topic again without the
// damage e.
func (h damageHeir) replays(e damage.Entry, topic string) bool {
	b := h.at.began
	if b == nil || slices.Contains(b.Kept, topic) {
		return false
	}
	if e.Kind == damage.Rows {
		return true
	}
	// A replay skips a skipped record too, but a reload from a later point does not need it.
	g := h.settings.Graph
	if e.Kind == damage.Permanent && !b.LeavesOut(g, &e.Skipped) && !b.ReloadsAfter(g, &e.Snapshot) {
		return false
	}

	tables := b.Scope.StoredTables()
	inTables := slices.Contains(tables, e.Source) || e.Source == "" && len(tables) > 0
	// The time decides for a savepoint before version 8, which lists no damage.
	inSavepoint := b.From != nil && (b.From.Damage.Has(e.ID) || !e.Time.After(b.From.Taken))
	d := b.Scope.Of(topic)
	isComputed := d.Treatment == checkpoint.Complete || d.Treatment == checkpoint.FromHorizon && isAfter(e, d.Horizon)
	return isComputed && !inTables && !inSavepoint
}

// isAfter reports whether e has affected only rows that a rebuild with the horizon may change. That
// is known only of late records, whose results are not earlier than they are.
func isAfter(e damage.Entry, horizon checkpoint.Horizon) bool {
	return e.Kind == damage.Late && e.Late.Earliest >= horizon.Time
}

// correctedBy returns a function that reports whether the finished repair r has corrected all rows
// of a topic that an entry can have affected. Keys that r had to leave get an entry of their own.
func correctedBy(r *checkpoint.Repair) func(damage.Entry, string) bool {
	return func(e damage.Entry, topic string) bool {
		return slices.ContainsFunc(r.Corrected(), func(c checkpoint.Correction) bool {
			horizon, hasHorizon := r.Horizons[topic]
			if e.Kind == damage.Rows {
				return c.Topic == topic && repair.ReplacesAllRows(r, &c)
			}
			return c.Topic == topic && (!hasHorizon && !c.Partial || hasHorizon && isAfter(e, horizon))
		})
	}
}

// leftBy returns an entry for each topic in which the repair r has left wrong rows.
func (h damageHeir) leftBy(r *checkpoint.Repair) (found []damage.Entry) {
	for _, c := range r.Outputs {
		if repair.NeedsRebuild(r, &c, h.last.Written) {
			found = append(found, damagedRows(c.Topic, shortfallText(&c)))
		}
	}
	return found
}

func shortfallText(c *checkpoint.Correction) string {
	return fmt.Sprintf("topic %s may still have wrong rows: %s", c.Topic, strings.Join(repair.Shortfalls(c), "; "))
}

func damagedRows(topic, text string) damage.Entry {
	return damage.Entry{Kind: damage.Rows, Text: text, Topics: []string{topic}, Rebuildable: true}
}
