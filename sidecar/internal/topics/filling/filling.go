// Package filling writes the rows of a source with fill to its topic, exactly once.
//
// All rows are one transaction, so a topic with a committed record is complete. The transactional ID
// is the name of the topic. A writer first takes over that ID, which ends the transaction of any
// earlier writer. It then looks for a committed record up to the high watermark, and writes only if
// there is none. A later writer fences it in the same way, so at most one of them commits.
package filling

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// finalError is an error that another attempt would repeat.
type finalError struct{ error }

// OperatorDecides reports that a restart cannot fix the error.
func (finalError) OperatorDecides() bool { return true }

// CreateTopics creates the missing topics of the sources with fill. Any instance may call it.
func CreateTopics(ctx context.Context, cluster *kafka.Cluster, s *settings.Settings) error {
	for topic := range s.Graph.Fills() {
		try := func() error { return create(ctx, cluster, topic) }
		if err := kafka.Repeat(ctx, "create topic "+topic, try, kafka.MayPass); err != nil {
			return fmt.Errorf("%w; create the topic %s with weir topics create", err, topic)
		}
	}
	return nil
}

func create(ctx context.Context, cluster *kafka.Cluster, topic string) error {
	if exists, err := cluster.Exists(ctx, topic); exists || err != nil {
		return err
	}

	err := cluster.CreateTopic(ctx, kafka.NewTopic{
		Name: topic, Partitions: 1, Replicas: -1, Settings: fill.TopicSettings(),
	})
	if err != nil && !errors.Is(err, kafka.ErrTopicExists) {
		return err
	}
	return cluster.AwaitTopic(ctx, topic)
}

// Run fills the topics that have no record. It returns once a consumer can see all rows. report is
// told what Run is doing.
func Run(ctx context.Context, s *settings.Settings, report func(string)) error {
	fills := s.Graph.Fills()
	if len(fills) == 0 {
		return nil
	}

	client, err := scan.Open(ctx, s.Kafka)
	if err != nil {
		return err
	}
	defer client.Close()

	for topic, rows := range fills {
		what := fmt.Sprintf("copying %s to topic %s", rows, topic)
		report(what)

		f := filler{settings: s, client: client, topic: topic, rows: rows}
		if err := f.run(ctx); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
	return nil
}

// filler fills one topic.
type filler struct {
	settings *settings.Settings
	client   *scan.Client
	topic    string
	rows     *fill.Input
}

func (f *filler) run(ctx context.Context) error {
	log := f.settings.Logger.With("input", f.rows.String(), "topic", f.topic)
	w, err := openWriter(ctx, f.settings, f.topic)
	if err != nil {
		return err
	}
	defer w.close()

	filled, err := f.isFilled(ctx)
	if err != nil {
		return err
	}
	if filled {
		log.Info("the topic has the rows of the input already; the job does not read the input again")
		return nil
	}

	count, err := w.commit(ctx, f.rows)
	if err != nil {
		return err
	}
	if count == 0 {
		log.Warn("the input has no rows")
		return nil
	}

	log.Info("copied the rows of the input to its topic", "rows", count)
	_, err = f.isFilled(ctx) // waits for the marker of the commit
	return err
}

var errFound = errors.New("the topic has a record")

// isFilled reports whether the topic has or had a committed record. It waits for open transactions.
func (f *filler) isFilled(ctx context.Context) (bool, error) {
	t, err := f.client.Describe(ctx, f.topic)
	if err != nil {
		return false, err
	}

	var partitions []kafka.TopicPartition
	for p, span := range t.Spans {
		if span.From > 0 {
			f.settings.Logger.Warn("Kafka has deleted rows from the topic of a source with fill, so a source that "+
				"starts now misses them; set retention.ms and retention.bytes to -1", "topic", f.topic)
			return true, nil
		}
		partitions = append(partitions, kafka.TopicPartition{Topic: f.topic, Partition: int32(p)})
	}

	asking, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	ends, err := f.client.Cluster.ListOffsets(asking, partitions, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return false, err
	}
	for p, end := range ends {
		t.Spans[p.Partition].To = end
	}

	err = f.client.Each(ctx, t, t.Spans, func(*scan.Record) error { return errFound })
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}
