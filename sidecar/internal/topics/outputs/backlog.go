package outputs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/mutablenotes"
)

// This file tells whether a topic has records that its destination lacks, without a connection to
// that destination. An edit that removes a sink also removes the address of its destination.
//
// Each checkpoint has the cursors at its barrier. A graceful shutdown writes the results of the
// last checkpoint to the databases after that, and so stores their cursors in a note.

const (
	// noteKind is the kind of the note in the checkpoint store, and its only key.
	noteKind    = "delivered"
	noteVersion = 1
)

// note is a stored format.
type note struct {
	Version int               `json:"version"`
	Cursors []record.Position `json:"cursors"`
}

// NoteCursors stores the cursors that destinations have reached after the last checkpoint.
func NoteCursors(ctx context.Context, catalog *checkpoint.Catalog, cursors []record.Position) error {
	text, _ := json.Marshal(note{noteVersion, cursors}) // these types always marshal
	return mutablenotes.Of(catalog, noteKind).Replace(ctx, noteKind, string(text))
}

// AdvancedCursors returns the cursors, each moved to the offset that NoteCursors has stored if that
// is further.
func AdvancedCursors(
	ctx context.Context, catalog *checkpoint.Catalog, cursors []record.Position,
) ([]record.Position, error) {
	text, err := mutablenotes.Of(catalog, noteKind).Get(ctx, noteKind)
	var n note
	// Without a usable note, records only seem to be undelivered.
	if err != nil || json.Unmarshal([]byte(text), &n) != nil || n.Version != noteVersion {
		return cursors, err
	}

	cursors = slices.Clone(cursors)
	for i := range cursors {
		if later, ok := FindCursor(n.Cursors, cursors[i]); ok {
			cursors[i].Offset = max(cursors[i].Offset, later.Offset)
		}
	}
	return cursors, nil
}

// FindCursor returns the cursor in the partition of p, unless the topic was recreated between the two.
func FindCursor(cursors []record.Position, p record.Position) (record.Position, bool) {
	for _, c := range cursors {
		if c.Topic == p.Topic && c.TopicID == p.TopicID && c.Partition == p.Partition {
			return c, true
		}
	}
	return p, false
}

// BacklogFinder looks for records after cursors.
type BacklogFinder struct {
	Kafka kafka.Options
	// IsFenced is true if the job's transactions have ended. The search then waits for their
	// markers, which may still be on their way.
	IsFenced bool
}

var errFound = errors.New("the topic has a record")

// Topics returns the topics that have a committed record at or after one of the cursors. A topic that
// was deleted or recreated has none. One that may not be read counts as having some.
func (f BacklogFinder) Topics(ctx context.Context, cursors []record.Position) (topics []string, _ error) {
	if len(cursors) == 0 {
		return nil, nil
	}
	client, err := scan.Open(ctx, f.Kafka)
	if err != nil {
		return nil, err
	}
	defer client.Close()

	done := map[string]bool{}
	for _, c := range cursors {
		if done[c.Topic] {
			continue
		}
		done[c.Topic] = true
		switch err := f.search(ctx, client, c.Topic, cursors); {
		case errors.Is(err, errFound), errors.Is(err, kafka.ErrTopicDenied), scan.IsDenied(err):
			topics = append(topics, c.Topic)
		case err != nil && !errors.Is(err, scan.ErrNoTopic):
			return nil, fmt.Errorf("looking for records in topic %s: %w", c.Topic, err)
		}
	}
	return topics, nil
}

// search returns errFound if the topic has a record after its cursors.
func (f BacklogFinder) search(ctx context.Context, client *scan.Client, name string, cursors []record.Position) error {
	topic, err := client.Describe(ctx, name)
	if err != nil {
		return err
	}
	spans := make([]scan.Span, len(topic.Spans))
	var partitions []kafka.TopicPartition
	for _, c := range cursors {
		if c.Topic == name && !topic.ID.Replaces(c.TopicID) && int(c.Partition) < len(spans) {
			log := topic.Spans[c.Partition]
			spans[c.Partition] = scan.Span{From: max(log.From, c.Offset), To: log.To}
			partitions = append(partitions, kafka.TopicPartition{Topic: name, Partition: c.Partition})
		}
	}
	if f.IsFenced && len(partitions) > 0 {
		ends, err := client.Cluster.ListOffsets(ctx, partitions, kafka.Latest, kafka.ReadUncommitted)
		if err != nil {
			return err
		}
		for p, end := range ends {
			spans[p.Partition].To = end
		}
	}
	return client.Each(ctx, topic, spans, func(*scan.Record) error { return errFound })
}
