package retire

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// This file adds the job's output topics to the list of things to remove, together with the offsets
// that a database stores for them. A topic stays unless it is clearly the job's alone.

const keptOutput = "--outputs removes it"

// addOutputs adds the topics of sinks and dead letters, from both the pipeline and the last
// checkpoint. It also adds what depends on their offsets: the cursors in destinations, and the
// topic with the progress of weir dlq redrive. That topic stays if any output topic stays.
func (p *Plan) addOutputs(ctx context.Context) error {
	existing, err := p.client.Cluster.TopicNames(ctx)
	if err != nil {
		return err
	}
	names := slices.Clone(p.settings.Graph.Outputs(existing))
	for _, t := range p.written() {
		if t.Topic != p.settings.Ledger {
			names = append(names, t.Topic)
		}
	}
	slices.Sort(names)

	keptProgress := ""
	for _, name := range slices.Compact(names) {
		kept, err := p.addOutput(ctx, name)
		if err != nil {
			return fmt.Errorf("output topic %s: %w", name, err)
		}
		if kept {
			keptProgress = "it keeps the remaining dead letters from being redriven twice"
		}
	}
	if slices.Contains(existing, p.options.RedriveTopic) {
		p.addTopic("redrive topic", p.options.RedriveTopic, keptProgress)
	}
	return nil
}

// written returns the output topics of the last checkpoint, or nil if there is no checkpoint.
func (p *Plan) written() []checkpoint.Topic {
	if p.last == nil {
		return nil
	}
	return p.last.Outputs
}

// addOutput adds a topic and its destinations. It reports whether the topic stays.
func (p *Plan) addOutput(ctx context.Context, name string) (stays bool, _ error) {
	topic, err := p.topic(ctx, name)
	if err != nil {
		return false, err
	}

	// A destination's cursors belong to a topic ID. If the topic is gone, the last checkpoint has
	// that ID.
	at := record.Position{Topic: name}
	if i := slices.IndexFunc(p.written(), func(t checkpoint.Topic) bool { return t.Topic == name }); i >= 0 {
		at.TopicID = p.written()[i].ID
	}
	if topic != nil {
		at.TopicID = record.TopicID(topic.ID)
		kept, err := p.whyKept(ctx, topic)
		if err != nil {
			return false, err
		}
		p.addTopic("output topic", name, kept)
		stays = kept != ""
	}

	// These sinks read their own topic to feed an external system. One that posts the records to a
	// service (Deliver) gets no item in the list.
	for _, sink := range p.settings.Graph.ReadingBack() {
		if sink.Topic == name && !sink.Delivers() {
			err = errors.Join(err, p.addDestination(ctx, sink, at, stays))
		}
	}
	return stays, err
}

// whyKept returns the reason why an output topic must stay, or "" if it can be removed.
func (p *Plan) whyKept(ctx context.Context, topic *kafka.Topic) (string, error) {
	// named lacks the topics that only match a sink's pattern, and those of an earlier pipeline.
	_, named := p.settings.Graph.Topics()
	// A topic that was deleted and created again has another ID, so it is not the one the job wrote.
	isSame := func(t checkpoint.Topic) bool {
		return t.Topic == topic.Name && !record.TopicID(topic.ID).Replaces(t.ID)
	}
	switch {
	case p.isInput(topic.Name):
		return "it is also an input", nil
	case !slices.Contains(named, topic.Name):
		return "the pipeline does not name it", nil
	case p.last != nil && !slices.ContainsFunc(p.last.Outputs, isSame):
		return "the last checkpoint does not have it as an output", nil
	case p.readers[topic.Name] != "":
		return "job " + p.readers[topic.Name] + " reads it", nil
	case !p.options.Outputs:
		return keptOutput, nil
	}

	writers, err := p.remover.Writers(ctx, topic)
	return p.otherWriter(writers), err
}

// otherWriter returns the evidence that a topic is not the job's alone, or "". A producer without a
// known transactional ID may be an earlier one of the job. It counts as the job's own only if it has
// no open transaction, and has not written since the job's last checkpoint.
func (p *Plan) otherWriter(writers []kafka.Writer) string {
	// The job's own transactional IDs are its name and a number.
	own := regexp.MustCompile("^" + regexp.QuoteMeta(p.Job) + "-[0-9]+$")
	for _, w := range writers {
		switch {
		case own.MatchString(w.TransactionalID):
		case w.TransactionalID != "":
			return "the producer " + w.TransactionalID + " writes it too"
		case w.Open || p.last == nil || w.Last.After(p.last.Created):
			return fmt.Sprintf("the unknown producer %d may still write it", w.ID)
		}
	}
	if p.last == nil && len(writers) == 0 {
		return "neither a checkpoint nor a recent transaction shows that the job has written it"
	}
	return ""
}

// addDestination adds the items for a sink that feeds an external system from its topic. The
// delivered records are listed, and never removed. The cursors, which are the offsets up to which a
// database has applied the topic, are removed unless the topic stays. Without them, a later job
// would write that topic to the destination a second time.
func (p *Plan) addDestination(ctx context.Context, sink *topology.SinkNode, topic record.Position, stays bool) error {
	target := topology.DestinationOf(sink)
	p.Items = append(p.Items, Item{
		Kind: "destination", Name: target.Label + " of sink " + sink.Name, Kept: "Weir removes no delivered results",
	})
	if target.Table == nil { // the destination is not a database table
		return nil
	}

	to := target.Open(destination.Env{Sink: sink.Name, Topic: sink.Topic, Logger: p.settings.Logger}).(destination.Retirer)
	p.closers = append(p.closers, to.Close)
	cursors, err := to.Cursors(ctx, topic)
	// The database may have been shut down already. Without --outputs the cursors stay anyway, so the
	// error is only shown in the list.
	if err != nil && !p.options.Outputs {
		p.Items = append(p.Items, Item{Kind: "offsets", Name: "sink " + sink.Name, Kept: err.Error()})
		return nil
	}
	if err != nil || cursors.Count == 0 {
		return err
	}

	item := Item{
		Kind: "offsets", Name: fmt.Sprintf("%d rows of sink %s in %s", cursors.Count, sink.Name, cursors.Place),
		check:  func(context.Context) error { return cursors.Denied },
		remove: func(ctx context.Context) error { return to.RemoveCursors(ctx, topic) },
	}
	if stays {
		item.Kept = "they stay with their topic"
	}
	p.Items = append(p.Items, item)
	return nil
}
