package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/monitor/lasting"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
)

// damageFinder finds the losses that an attempt accepts at its start. The workers report the gaps in
// their input themselves, because those can also appear later.
type damageFinder struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	at       *draft
	// last is the checkpoint that the attempt follows. It is the zero manifest for a new job.
	last *checkpoint.Manifest
	// lostLedger is true if last counts as committed only because of --accept-loss.
	lostLedger bool
}

func (f damageFinder) find(ctx context.Context) []damage.Entry {
	return slices.Concat(f.at.damage, f.lostCommits(), f.recreatedOutputs(), f.unfilledOutputs(), f.lostHistory(),
		f.leftTopics(ctx), f.renamedSource())
}

// damagedInput describes input that a source has missed or repeated. source is "" for all sources.
func damagedInput(s *settings.Settings, source, text string, rebuildable bool) damage.Entry {
	source = subscription.SourceOf(source)
	return damage.Entry{
		Kind: damage.Input, Text: text, Source: source, Topics: lasting.TopicsOf(s.Graph, source), Rebuildable: rebuildable,
	}
}

// damageOfSeek returns an entry if a --seek of a source skips or repeats records. A move to a copy of
// the topic does neither, as far as the job can tell.
func damageOfSeek(s *settings.Settings, source string, r seek.Result) []damage.Entry {
	if r.Skipped+r.Repeated == 0 {
		return nil
	}

	e := damagedInput(s, source, r.Summary, r.Moves())
	if !r.Moves() { // a replay skips the record too
		e.Kind, e.Skipped = damage.Permanent, r.Record
	}
	return []damage.Entry{e}
}

// lostCommits covers the loss of the ledger. That does not affect a recreated output, which has no
// earlier results anyway.
func (f damageFinder) lostCommits() (found []damage.Entry) {
	if !f.lostLedger {
		return nil
	}

	recreated := repair.Recreated(f.at.Outputs, f.last.Outputs)
	e := damagedRows("", fmt.Sprintf("the ledger was lost, so the results of checkpoint %d may be missing",
		f.last.Checkpoint))
	e.Topics = slices.DeleteFunc(lasting.TopicsOf(f.settings.Graph, ""), func(topic string) bool {
		return slices.Contains(recreated, topic)
	})
	if len(e.Topics) > 0 {
		found = append(found, e)
	}
	return found
}

// recreatedOutputs covers the recreated topics that no state can fill, such as those of appended
// results and of dead letters.
func (f damageFinder) recreatedOutputs() (found []damage.Entry) {
	for _, topic := range repair.Recreated(f.at.Outputs, f.at.formerOutputs(f.last)) {
		// A rebuild from an empty state writes all results to an append topic that is new.
		isWrittenAgain := f.at.rebuilds && f.at.began.From == nil && !slices.Contains(f.at.Repair.Silent, topic) &&
			!slices.Contains(f.at.began.Kept, topic) && f.settings.Graph.SinkOf(topic) != nil
		if topic != f.settings.Ledger && !topology.UseOf(f.settings.Graph, topic).Upserts && !isWrittenAgain {
			text := "topic " + topic + " was recreated, and lacks its earlier records"
			found = append(found, damage.Entry{Kind: damage.Permanent, Text: text, Topics: []string{topic}})
		}
	}
	return found
}

// unfilledOutputs covers the recreated upsert topics that this attempt fills from the state, if the
// state cannot supply all their rows.
func (f damageFinder) unfilledOutputs() (found []damage.Entry) {
	if f.at.continuing == nil { // a new job has no earlier topics
		return nil
	}

	g := f.at.continuing.Graph
	for _, topic := range f.at.continuing.Restore.Recreated {
		if topology.UseOf(g, topic).Upserts && !isFilled(g, f.at.Transitions, topic) {
			text := "topic " + topic + " was recreated, and lacks rows that the job cannot write again from its state"
			found = append(found, damagedRows(topic, text))
		}
	}
	return found
}

// isFilled reports whether the restore writes all rows of a recreated topic again from the stored
// state. That requires each sink of the topic to have one input, and to be recomputed without a
// warning.
func isFilled(g *topology.Graph, list []topology.Transition, topic string) bool {
	computed, doubtful := map[string]bool{}, map[string]bool{}
	for _, t := range list {
		for _, c := range t.Changes {
			computed[c.Operator] = computed[c.Operator] || c.Fate == topology.Computed
			doubtful[c.Operator] = doubtful[c.Operator] || c.Warning
		}
	}
	return !slices.ContainsFunc(g.Sinks, func(k topology.SinkNode) bool {
		return k.Topic == topic && (!computed[k.Name] || doubtful[k.Name] || len(k.From) > 1)
	})
}

// lostHistory covers the topics whose results a rebuild replaces although a part of their input is
// gone.
func (f damageFinder) lostHistory() (found []damage.Entry) {
	if f.at.began == nil || f.at.began.Scope == nil {
		return nil
	}

	for _, d := range f.at.began.Scope.Decisions {
		if d.Treatment == checkpoint.Lossy && hasTopic(f.last.Outputs, d.Topic) {
			text := "topic " + d.Topic + " was rebuilt without a part of its input: " + d.Reason
			found = append(found, damage.Entry{Kind: damage.Input, Text: text, Topics: []string{d.Topic}})
		}
	}
	return found
}

// leftTopics covers each source that reads another topic now, unless it has read the former one to
// its end.
func (f damageFinder) leftTopics(ctx context.Context) (found []damage.Entry) {
	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()

	g := f.settings.Graph
	done := inputs.Resuming(g, f.at.Base.Positions)
	for _, p := range f.at.Base.Positions {
		node := inputs.Node(g, p.Source)
		if node == nil || node.File != nil || done[node.Name] {
			continue
		}

		tp := kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
		if logs, err := f.kafka.ExtentsNow(ctx, []kafka.TopicPartition{tp}); err != nil || logs[tp].End != p.Offset {
			done[node.Name] = true
			text := fmt.Sprintf("source %s has left topic %s, in which records may be unread", node.Name, p.Topic)
			found = append(found, damagedInput(f.settings, node.Name, text, false))
		}
	}
	return found
}

// renamedSource covers a source that reads its topic again, because it has a new name.
func (f damageFinder) renamedSource() []damage.Entry {
	sources := inputs.ForConsumer(f.settings, f.at.Edit, f.at.Plan.Sources, f.at.Base.Positions)
	var found []damage.Entry
	for i, s := range sources {
		if !f.settings.AcceptsLoss(consent.Value(subscription.SourceOf(s.Name), f.at.Edit)) {
			continue
		}

		strict := slices.Clone(sources)
		strict[i].AcceptLoss = nil
		if e, ok := errors.AsType[*consumer.RenamedSourceError](consumer.Renamed(strict, f.at.Base.Positions)); ok {
			text := fmt.Sprintf("source %s reads topic %s without the offsets that it had as %s", e.New, e.Topic, e.Old)
			found = append(found, damagedInput(f.settings, e.New, text, true))
		}
	}
	return found
}
