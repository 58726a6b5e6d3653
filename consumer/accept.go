package consumer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/record"
)

// This file detects stored positions that no longer fit their topics, and handles --accept-loss.
//
// With that flag, an administrator accepts one incident in a source. Each position of the source that
// cannot be resumed is then logged and replaced. Its valid positions stay, so no other record is
// skipped or read again.

// restored returns the positions of a source's partitions in the checkpoint, and where partitions
// without one start. start has the form of Source.Start. A stored position that is from another
// Kafka cluster (site.owns) or does not fit the topic (unusable) is an error, unless the source
// accepts the loss.
func (c *Consumer) restored(s Source, id record.TopicID, partitions int) (
	found map[int32]record.Position, start int64, err error,
) {
	found, start = map[int32]record.Position{}, s.Start
	accepted := false // the consent to the first fault covers the other partitions
	for _, p := range c.opts.Positions {
		if p.Source != s.Name {
			continue
		}
		fault := cmp.Or(c.siteOf(s.Topic).owns(p, s), unusable(p, s, id, partitions))
		switch {
		case fault == nil:
			p.TopicID = id // the position may be from before the brokers reported IDs
			p.ClusterID = c.siteOf(s.Topic).id
			found[p.Partition] = p
			start = StartEarliest // partitions without a position were added since the checkpoint
		case !accepted && !s.accepts(fault):
			return nil, 0, fault
		default:
			accepted = true
			c.opts.Logger.Warn("discarding a stored offset because of --accept-loss", "source", s.Name,
				"topic", p.Topic, "partition", p.Partition,
				"offset", p.Offset, "because", fault)
			c.opts.Lost(s.Name, fault)
			// A topic of the same name has replaced the old one, and all its records are unread. A
			// topic of another name is a new input, which begins at the source's configured start.
			if p.Topic == s.Topic {
				start = StartEarliest
			}
		}
	}
	return found, start, nil
}

// unusable returns the reason why source s cannot resume from p, or nil.
func unusable(p record.Position, s Source, id record.TopicID, partitions int) error {
	switch {
	case p.Topic != s.Topic:
		return &RenamedError{Source: s.Name, Old: p.Topic, New: s.Topic, Edit: s.Edit}
	case id.Replaces(p.TopicID):
		return &RecreatedError{Source: s.Name, Topic: s.Topic, Partition: -1, Old: p.TopicID, New: id}
	case int(p.Partition) >= partitions:
		return &RecreatedError{Source: s.Name, Topic: s.Topic, Partition: p.Partition, At: p}
	}
	return nil
}

// Renamed returns a *RenamedError if a source reads another topic than in the checkpoint, and a
// *RenamedSourceError if a topic's source has a new name. Either is probably a mistake: the stored
// offsets would not apply, so the job might read the topic from its beginning. A source that accepts
// the error is exempt.
func Renamed(sources []Source, positions []record.Position) error {
	before := map[string]string{}
	for _, p := range positions {
		before[p.Source] = p.Topic
	}
	gone := maps.Clone(before)
	for _, s := range sources {
		delete(gone, s.Name)
	}
	for _, s := range sources {
		if err := renamed(s, before, gone); err != nil && !s.accepts(err) {
			return err
		}
	}
	return nil
}

// renamed checks one source. before has the topic of each source in the checkpoint, and gone that of
// each source that the pipeline lacks.
func renamed(s Source, before, gone map[string]string) error {
	topic, known := before[s.Name]
	if known && topic != s.Topic {
		return &RenamedError{Source: s.Name, Old: topic, New: s.Topic, Edit: s.Edit}
	}
	for _, old := range slices.Sorted(maps.Keys(gone)) {
		if !known && gone[old] == s.Topic {
			return &RenamedSourceError{Topic: s.Topic, Old: old, New: s.Name, Edit: s.Edit}
		}
	}
	return nil
}

// leaveBehind warns about positions of sources that the pipeline no longer has. Checkpoints keep
// those positions.
func (c *Consumer) leaveBehind() {
	told := map[string]bool{}
	for _, s := range c.opts.Sources {
		told[s.Name] = true
	}
	for _, p := range c.opts.Positions {
		if !told[p.Source] {
			told[p.Source] = true
			c.opts.Logger.Warn("the pipeline does not have a source that the checkpoint knows; if it is added again, "+
				"it resumes from its stored offsets", "source", p.Source,
				"topic", p.Topic)
		}
	}
}

// skip handles a gap, which means that the offsets to read next are no longer in the log. If the loss
// is accepted, it moves the partition past the gap and notifies its subtask. Otherwise it returns
// the gap as an error; see partition.lost.
func (c *Consumer) skip(p *partition, gap *GapError) error {
	gap.Anchor, gap.AtStart = p.start, !p.hasRead
	if !c.opts.Sources[p.at.Source].accepts(gap) {
		return p.lost(gap)
	}
	c.opts.Logger.Warn("skipping a gap in the input because of --accept-loss", "source", p.source, "topic", p.topic,
		"partition", p.at.Partition,
		"from", gap.Wanted, "to", gap.resume(), "because", gap)
	c.opts.Lost(p.source, gap)
	// The leader epoch at the new offset is unknown. A fetch without records tells the subtask the
	// new position.
	p.next, p.epoch = gap.resume(), -1
	p.push(&fetched{partition: p})
	return nil
}

// MissingAfter is how long a topic must be missing before it counts as deleted. Metadata about a
// new topic takes time to reach all brokers.
const MissingAfter = time.Minute

// findMissing checks the topic of each source, and fails if one has been missing for MissingAfter.
// It is called when a metadata request has failed with UNKNOWN_TOPIC_OR_PARTITION. That error alone
// proves nothing, because it may concern a topic that no source reads.
func (c *Consumer) findMissing(ctx context.Context, at *site) error {
	for _, i := range at.sources {
		s := c.opts.Sources[i]
		exists, err := c.cluster.Exists(ctx, s.Topic)
		if err != nil || exists {
			delete(at.missingSince, s.Topic)
			continue // other errors are retried
		}
		since, known := at.missingSince[s.Topic]
		if !known {
			since = time.Now()
			at.missingSince[s.Topic] = since
		}
		// A MissingError stops the job for an administrator. If a pattern selected the topic, an
		// ordinary error suffices: it causes another attempt, which goes on without the topic.
		if gone := time.Since(since) > c.opts.MissingAfter; gone && s.Discovered {
			return fmt.Errorf("source %s: topic %s has been gone since %s", s.Name, s.Topic, since.Format(time.TimeOnly))
		} else if gone {
			return &MissingError{Source: s.Name, Topic: s.Topic, Since: since}
		}
	}
	return nil
}

// RenamedError says that the positions of a source are in another topic than the pipeline names.
type RenamedError struct{ Source, Old, New, Edit string }

// Error names both topics, and the two ways to go on.
func (e *RenamedError) Error() string {
	return fmt.Sprintf(
		"source %s: the checkpoint has the offsets of topic %s, but the source now reads topic %s: change the topic "+
			"back to %s, or give the source another name to read both; %s",
		e.Source, e.Old, e.New, e.Old, copyHint(e.Source))
}

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *RenamedError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which the new topic is read from the source's
// configured start.
func (e *RenamedError) Loss() string { return consent.Value(subscription.SourceOf(e.Source), e.Edit) }

// RenamedSourceError says that a topic is read by a source of another name than in the checkpoint.
type RenamedSourceError struct{ Topic, Old, New, Edit string }

// Error names both sources, and what reading under the new name would do.
func (e *RenamedSourceError) Error() string {
	return fmt.Sprintf("source %s: the checkpoint has the offsets of its topic %s under the name %s: "+
		"use that name for the source again, "+
		"or the whole topic is read again", e.New, e.Topic, e.Old)
}

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *RenamedSourceError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which the source reads from its configured start.
func (e *RenamedSourceError) Loss() string {
	return consent.Value(subscription.SourceOf(e.New), e.Edit)
}

// MissingError means that the topic of a source has been missing for longer than MissingAfter.
type MissingError struct {
	Source, Topic string
	Since         time.Time
}

// Error names the topic and since when it is gone.
func (e *MissingError) Error() string {
	return fmt.Sprintf(
		"source %s: topic %s has been gone since %s: create it again, which the next start must be told to accept, "+
			"or take the source out of the pipeline", e.Source, e.Topic, e.Since.Format(time.TimeOnly))
}

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *MissingError) OperatorDecides() bool { return true }
