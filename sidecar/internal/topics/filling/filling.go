// Package filling writes the rows of a source with fill to its topic, exactly once.
//
// All rows are one transaction, so a topic with a committed record is complete. The transactional ID
// is the name of the topic. A writer first takes over that ID, which ends the transaction of any
// earlier writer. It then looks for a committed record up to the high watermark, and writes only if
// there is none. A later writer fences it in the same way, so at most one of them commits.
//
// A source with fill reads a finite input: constant rows, files or a database table. Weir copies
// that input to a topic once, and the job then reads the topic like any other.
package filling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/remote/fill"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// finalError is an error that another attempt would repeat.
type finalError struct{ error }

// OperatorDecides marks the error as one that a restart cannot fix. failure.NeedsIntervention tests
// for this method, so that the job stops for an administrator instead of starting another attempt.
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

	err := cluster.CreateTopic(ctx, kafka.NewTopic{Name: topic, Partitions: 1, Settings: fill.TopicSettings()})
	if err != nil && !errors.Is(err, kafka.ErrTopicExists) {
		return err
	}
	return cluster.AwaitTopic(ctx, topic)
}

// maxBrokenScans limits the copies that the database may interrupt. Each leaves aborted rows in the
// topic, and the topic's retention is unlimited, so endless attempts would fill the disks of the
// brokers.
const maxBrokenScans = 3

// brokenScanError is an error of the database after the first row.
type brokenScanError struct{ error }

// Copier fills the topics of a job over its attempts. The zero value is ready.
type Copier struct {
	// done is true once all topics are filled. brokenScans counts the copies that the database has
	// interrupted; see maxBrokenScans.
	done        bool
	brokenScans int
}

// Run fills the topics that have no record. It returns once a consumer can see all rows. report is
// told what Run is doing.
func (c *Copier) Run(ctx context.Context, s *settings.Settings, report func(string)) error {
	if c.done {
		return nil
	}

	err := fillAll(ctx, s, report)
	c.done = err == nil
	if !errors.As(err, new(brokenScanError)) {
		return err
	}

	c.brokenScans++
	if c.brokenScans < maxBrokenScans {
		return err
	}
	return finalError{fmt.Errorf("%w; %d copies have failed halfway, and each leaves its rows on the brokers; "+
		"fix the cause in the database, and start the job again", err, c.brokenScans)}
}

// fillAll fills the topics one after the other, and stops at the first error.
func fillAll(ctx context.Context, s *settings.Settings, report func(string)) error {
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

// run fences earlier writers, and then copies the rows unless the topic has them already. If
// another instance fences this copy, run waits until that one has stopped writing before it returns
// the error. The next attempt would otherwise abort the other copy in turn.
func (f *filler) run(ctx context.Context) error {
	log := f.settings.Logger.With("input", f.rows.String(), "topic", f.topic)
	began := time.Now()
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
	if isFenced(err) {
		log.Warn("another instance of the job has taken over the copy; waiting until it stops writing")
		// The other writer may need as long for its first row as this one did.
		silence := leastSilence + max(w.firstRow.Sub(began), 0)
		return errors.Join(err, f.awaitSilence(ctx, silence))
	}
	if err != nil {
		return err
	}
	if count == 0 {
		log.Warn("the input has no rows")
		return nil
	}

	log.Info("copied the rows of the input to its topic", "rows", count)
	// Consumers see the rows only once the broker has written the transaction's commit marker.
	// isFilled waits for that.
	_, err = f.isFilled(ctx)
	return err
}

var errFound = errors.New("the topic has a record")

// isFilled reports whether the topic has or had a committed record. It waits for open transactions.
func (f *filler) isFilled(ctx context.Context) (bool, error) {
	t, err := f.describe(ctx)
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(t.Spans, func(s scan.Span) bool { return s.From > 0 }) {
		f.settings.Logger.Warn("Kafka has deleted rows from the topic of a source with fill, so a source that "+
			"starts now misses them; set retention.ms and retention.bytes to -1", "topic", f.topic)
		return true, nil
	}

	err = f.client.Each(ctx, t, t.Spans, func(*scan.Record) error { return errFound })
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

// describe returns the topic with the range of offsets (scan.Span) of each partition. The ranges
// end at the high watermarks, so they include the records of open transactions.
func (f *filler) describe(ctx context.Context) (*scan.Topic, error) {
	t, err := f.client.Describe(ctx, f.topic)
	if err != nil {
		return nil, err
	}

	var partitions []kafka.TopicPartition
	for p := range t.Spans {
		partitions = append(partitions, kafka.TopicPartition{Topic: f.topic, Partition: int32(p)})
	}

	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	ends, err := f.client.Cluster.ListOffsets(ctx, partitions, kafka.Latest, kafka.ReadUncommitted)
	if err != nil {
		return nil, err
	}
	for p, end := range ends {
		t.Spans[p.Partition].To = end
	}
	return t, nil
}
