package sidecar

import (
	"context"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
)

// deletionChecks is the number of checks for deleted topics within Timeouts.Missing, which is how
// long a topic may be gone before the consumer fails the attempt.
const deletionChecks = 12

// lastCheckTimeout limits the check for deleted topics at the end of an attempt.
const lastCheckTimeout = 2 * time.Second

// matchedTopic is a topic that a source reads because its name matches the source's topic pattern.
type matchedTopic struct {
	name     string
	deletion inputs.Deletion
	// noted is true while the topic is gone and the field deletion is saved in the checkpoint store.
	noted bool
}

// watchDeletions drains the attempt when a matched topic is deleted. It first saves the topic's
// last known end offsets, so that the next attempt can tell whether unread records were lost.
func (a *attempt) watchDeletions(ctx context.Context) {
	s := a.settings
	if !s.Graph.HasPatterns() {
		return
	}
	topics, names := a.matchedTopics(ctx)
	a.forgetOldDeletions(ctx)
	defer a.noteLastDeletions(ctx, topics, names)

	var failing seldom.Log
	for sleep.For(ctx, s.Timeouts.Missing/deletionChecks) == nil {
		_ = a.kafka.Refresh(ctx, names...) // checkDeleted finds out which topics an error concerns
		confirmed := ""
		for _, t := range topics {
			switch err := a.checkDeleted(ctx, t); {
			case ctx.Err() != nil:
				return
			case err != nil:
				failing.Warn(s.Logger, "cannot check for a deleted topic, trying again", "topic", t.name, "error", err)
			// The topic has stayed away for long enough that the job believes in its deletion.
			case t.noted && time.Since(t.deletion.Since) >= inputs.ConfirmAfter(s.Timeouts.Missing):
				confirmed = t.name
			}
		}

		if confirmed != "" {
			s.Logger.Info("taking a checkpoint to remove a deleted topic", "attempt", a.Number, "topic", confirmed)
			a.status.NoteDrain(a.Number, "the matching topic "+confirmed+" was deleted")
			a.drain()
			return
		}
	}
}

// noteLastDeletions checks once more when ctx ends. The attempt may end for any reason just after a
// deletion. Without this check, the next attempt would not know the end offsets of that topic.
func (a *attempt) noteLastDeletions(ctx context.Context, topics []*matchedTopic, names []string) {
	<-ctx.Done()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastCheckTimeout)
	defer cancel()

	// The first call may share a metadata request that was sent before the deletion, so call twice.
	for range 2 {
		_ = a.kafka.Look(ctx, names...) // checkDeleted finds out which topics an error concerns
	}

	var failing seldom.Log
	for _, t := range topics {
		if err := a.checkDeleted(ctx, t); err != nil {
			failing.Warn(a.settings.Logger, "cannot check for a deleted topic", "topic", t.name, "error", err)
		}
	}
}

// matchedTopics returns the topics of the plan that a pattern has selected, and their names.
func (a *attempt) matchedTopics(ctx context.Context) (topics []*matchedTopic, names []string) {
	for _, source := range a.Plan.Sources {
		if node := inputs.Node(a.settings.Graph, source.Name); node == nil || node.TopicPattern == "" {
			continue
		}

		t := &matchedTopic{name: source.Topic, deletion: inputs.Deletion{Source: source.Name}}
		if found, err := a.kafka.Topic(ctx, t.name); err == nil {
			t.deletion.TopicID = record.TopicID(found.ID)
		}
		topics, names = append(topics, t), append(names, t.name)
	}
	return topics, names
}

// forgetOldDeletions removes stored deletions that are not needed any more. It keeps those of the
// sources that the restored checkpoint has and the plan lacks, because another attempt may start
// from the same checkpoint.
func (a *attempt) forgetOldDeletions(ctx context.Context) {
	var needed []string
	for _, p := range a.Base.Positions {
		if plans.SourceIndex(a.Plan, p.Source) < 0 {
			needed = append(needed, p.Source)
		}
	}
	if err := inputs.DeletionsOf(a.catalog).KeepOnly(ctx, needed); err != nil && ctx.Err() == nil {
		a.settings.Logger.Warn("cannot remove the notes of deleted topics", "error", err)
	}
}

// checkDeleted stores the deletion of t if the topic is gone, and removes it if the topic is back.
func (a *attempt) checkDeleted(ctx context.Context, t *matchedTopic) error {
	exists, err := a.kafka.Exists(ctx, t.name)
	if err != nil {
		return err
	}

	deletions := inputs.DeletionsOf(a.catalog)
	switch {
	case exists && t.noted:
		t.noted = false
		return deletions.Remove(ctx, t.deletion.Source)
	case !exists && !t.noted:
		t.deletion.Since, t.deletion.Ends = time.Now(), a.lastEnds(t.deletion.Source)
		err = deletions.Put(ctx, t.deletion)
		t.noted = err == nil
	}
	return err
}

// lastEnds returns the high watermarks that the instances have last seen in the partitions of a source.
// It leaves out a partition whose high watermark is behind its position, and so is outdated or not
// known yet (-1).
func (a *attempt) lastEnds(source string) map[int32]int64 {
	ends := map[int32]int64{}
	for _, p := range a.job.Status().Sources {
		if p.Source == source && p.HighWatermark >= p.Position {
			ends[p.Partition] = p.HighWatermark
		}
	}
	return ends
}
