package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/files"
	"github.com/weirstream/weir/sidecar/internal/deliver/layouts"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// A destination, such as a database or a directory of files, is fed from an output topic. Each
// attempt notes those topics in the checkpoint store, and warns if a new job would deliver old
// records.

// destinationNoter records in the checkpoint store which destinations the job has.
type destinationNoter struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	layout   Layout
	// isNewJob is true if the job has neither a checkpoint nor a savepoint to continue from.
	isNewJob bool
	// hasInFlight is true if the base has in-flight records. If an edit has changed the columns of
	// a file sink, those records may still have the old columns, and the attempt writes them among
	// results with the new ones.
	hasInFlight bool
}

// note stores the topics that have a destination. A job without destinations leaves the notes as
// they are.
func (d destinationNoter) note(ctx context.Context) error {
	now := stored.DestinationTopics(d.settings.Graph)
	if len(now) == 0 {
		return nil
	}
	ctx, cancel := progress.WithTimeout(ctx, d.settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	notes := d.catalog.Notes(stored.DestinationNotes)
	before, err := notes.Texts(ctx)
	for _, topic := range now {
		if err != nil || slices.Contains(before, topic) {
			continue
		}
		if err = d.warnOfEarlierResults(ctx, topic); err == nil {
			err = notes.Create(ctx, topic, topic)
		}
	}
	for _, topic := range before {
		if err == nil && !slices.Contains(now, topic) {
			err = notes.Remove(ctx, topic)
		}
	}
	if err != nil {
		return fmt.Errorf("note the topics of the destinations: %w", err)
	}
	return d.noteLayouts(ctx)
}

// warnOfEarlierResults warns if a new job finds records in the topic of a destination.
func (d destinationNoter) warnOfEarlierResults(ctx context.Context, topic string) error {
	if !d.isNewJob {
		return nil
	}

	var partitions []kafka.TopicPartition
	for p := range int32(d.layout.Partitions[topic]) {
		partitions = append(partitions, kafka.TopicPartition{Topic: topic, Partition: p})
	}
	logs, err := d.kafka.Extents(ctx, partitions)
	if err != nil {
		return err
	}

	if slices.ContainsFunc(partitions, func(p kafka.TopicPartition) bool { return logs[p].First < logs[p].End }) {
		d.status.Warn(fmt.Sprintf("the job is new, but topic %s already has records, perhaps of a retired job; "+
			"its destination receives those that it lacks; to start empty, stop the job, run weir retire --outputs, "+
			"and empty the destination", topic))
	}
	return nil
}

// noteLayouts notes, for each file sink whose layout (such as its columns) has changed, the offsets
// in its topic at which the results in the new layout begin. The present ends of the topic are
// those offsets, because the earlier attempts are fenced, and this one has not written yet.
func (d destinationNoter) noteLayouts(ctx context.Context) error {
	// ReadingBack lists the sinks with a destination. written has the topic of each, because LayOut
	// has looked up all topics that the job writes.
	written := d.layout.Outputs
	for _, sink := range graphOf(d.settings, d.layout.Plan).ReadingBack() {
		target := topology.DestinationOf(sink).Files
		if target == nil {
			continue
		}

		topic := written[slices.IndexFunc(written, func(t checkpoint.Topic) bool { return t.Topic == sink.Topic })]
		period := files.Period{
			Topic: topic.Topic, TopicID: topic.ID, Layout: target.Layout(), Mixed: d.hasInFlight,
		}
		extents := func() ([]kafka.Extent, error) { return d.extents(ctx, topic) }
		if err := layouts.Of(d.catalog).Begin(ctx, period, extents); err != nil {
			return fmt.Errorf("sink %s: note the columns of its files: %w", sink.Name, err)
		}
	}
	return nil
}

// extents returns the first offset and the end offset of each partition of a topic.
func (d destinationNoter) extents(ctx context.Context, t checkpoint.Topic) (logs []kafka.Extent, err error) {
	var partitions []kafka.TopicPartition
	for p := range int32(t.Partitions) { //nolint:gosec // the number of partitions fits
		partitions = append(partitions, kafka.TopicPartition{Topic: t.Topic, Partition: p})
	}

	found, err := d.kafka.Extents(ctx, partitions)
	for _, p := range partitions {
		logs = append(logs, found[p])
	}
	return logs, err
}
