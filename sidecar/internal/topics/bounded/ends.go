package bounded

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// End is the value of --until that selects the high watermarks at the first start.
const End = "end"

// Parse returns the canonical form of a value of --until, which is End or a time. It refuses a time
// in the future.
func Parse(text string, now time.Time) (string, error) {
	if text == End {
		return End, nil
	}
	start, err := topology.ParseStart(text)
	switch {
	case err != nil || start.At.UnixMilli() < 0:
		return "", fmt.Errorf("%.80q is not a bound, expected end or a time such as 2026-01-31T08:00:00Z "+
			"or 2026-01-31 (UTC)", text)
	case start.At.After(now):
		return "", fmt.Errorf("%s lies in the future, so the input before it is incomplete; "+
			"expected end or an earlier time", text)
	}
	return start.At.UTC().Format(time.RFC3339Nano), nil
}

// Find returns the bound of a new run, whose sources start at the given positions.
func Find(
	ctx context.Context, s *settings.Settings, planned []topology.Source, positions []record.Position,
) (*checkpoint.Bound, error) {
	client, err := scan.Open(ctx, s.Kafka)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	b := &checkpoint.Bound{Until: s.Until}
	fills := s.Graph.Fills()
	for _, source := range inputs.ForConsumer(s, "", planned, positions) {
		if source.Topic == "" {
			continue
		}
		t, err := unread(ctx, client.Cluster, source, positions)
		// A time in --until shortens the spans, except for two kinds of source that are read to
		// their end. One has the option fill, with which Weir first copies outside rows to the
		// topic, so the timestamps only tell when it did. The other is a table without event time.
		// Its rows as of an earlier time cannot be read, because compaction has removed them.
		if node := inputs.Node(s.Graph, source.Name); err == nil && s.Until != End && fills[source.Topic] == nil &&
			(!node.Shape.Table || node.Time.IsEventTime()) {
			err = cut(ctx, client, t, s.Until)
		}
		if err != nil {
			return nil, fmt.Errorf("source %s: find the offsets of --until %s: %w", source.Name, s.Until, err)
		}
		found := checkpoint.SourceBound{Source: source.Name, Topic: t.Name, TopicID: t.ID}
		for _, span := range t.Spans {
			found.Ends = append(found.Ends, span.To)
			b.Offsets += max(0, span.To-span.From)
		}
		b.Sources = append(b.Sources, found)
	}
	return b, nil
}

// unread returns the spans from the start of a source to its high watermarks. A last stable offset
// would leave out the committed records behind another producer's open transaction.
func unread(
	ctx context.Context, cluster *kafka.Cluster, s consumer.Source, positions []record.Position,
) (*scan.Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	meta, err := cluster.Topic(ctx, s.Topic)
	if err != nil {
		return nil, err
	}
	t := &scan.Topic{Name: s.Topic, ID: meta.ID, Spans: make([]scan.Span, len(meta.Partitions))}
	starts, err := cluster.StartOffsets(ctx, partitionsOf(t), s.Start)
	if err != nil {
		return nil, err
	}
	for _, p := range positions {
		// A stored position overrides the configured start, unless the topic has been recreated
		// since.
		if p.Source == s.Name && !t.ID.Replaces(p.TopicID) {
			starts[kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.Offset
		}
	}
	ends, err := cluster.ListOffsets(ctx, partitionsOf(t), kafka.Latest, kafka.ReadUncommitted)
	for p, end := range ends {
		t.Spans[p.Partition] = scan.Span{From: starts[p], To: end}
	}
	return t, err
}

func partitionsOf(t *scan.Topic) (all []kafka.TopicPartition) {
	for p := range t.Spans {
		all = append(all, kafka.TopicPartition{Topic: t.Name, Partition: int32(p)})
	}
	return all
}

var errFound = errors.New("the end of the partition is found")

// cut ends each span of t just before its first committed record whose timestamp is at or after the
// time in until. The brokers' time index only tells where to start looking: it also finds aborted
// records, and transaction markers, which carry the time of the commit.
func cut(ctx context.Context, client *scan.Client, t *scan.Topic, until string) error {
	at, err := time.Parse(time.RFC3339Nano, until)
	if err != nil {
		return err
	}
	asking, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	indexed, err := client.Cluster.ListOffsets(asking, partitionsOf(t), at.UnixMilli(), kafka.ReadUncommitted)
	if err != nil {
		return err
	}
	for p, from := range indexed {
		// No record of the partition is that late, so its span stays whole.
		if from < 0 {
			continue
		}
		span := &t.Spans[p.Partition]
		rest := scan.Only(p.Partition, scan.Span{From: max(from, span.From), To: span.To})
		err := client.Each(ctx, t, rest, func(r *scan.Record) error {
			if r.Timestamp.Before(at) {
				return nil
			}
			span.To = r.Offset
			return errFound
		})
		if err != nil && !errors.Is(err, errFound) {
			return err
		}
	}
	return nil
}

// Ends returns the end offsets of each planned source, by its name. A topic that a pattern has
// matched since the first start has an empty list, and is not read. Ends fails if any other source
// reads a topic that b lacks, or if a topic was recreated.
func Ends(
	ctx context.Context, cluster *kafka.Cluster, b *checkpoint.Bound, planned []topology.Source,
) (map[string][]int64, error) {
	const fix = "use another name (--job) for a new run"
	ends := map[string][]int64{}
	for _, s := range planned {
		i := slices.IndexFunc(b.Sources, func(o checkpoint.SourceBound) bool {
			return o.Source == s.Name && o.Topic == s.Topic
		})
		name, matched := subscription.Split(s.Name)
		sibling := func(o checkpoint.SourceBound) bool { return subscription.SourceOf(o.Source) == name }
		switch {
		// A source that reads a file has no offsets.
		case s.Topic == "":
		// The topic is a new match of a pattern whose source was already part of the run.
		case i < 0 && matched != "" && slices.ContainsFunc(b.Sources, sibling):
			ends[s.Name] = []int64{}
		case i < 0:
			return nil, refuse("source %s did not read topic %s when the bounded run began; undo that change, or %s",
				name, s.Topic, fix)
		default:
			t, err := cluster.Topic(ctx, s.Topic)
			if err != nil {
				return nil, err
			}
			if record.TopicID(t.ID).Replaces(b.Sources[i].TopicID) {
				return nil, refuse("source %s: topic %s was recreated since the bounded run began; %s", name, s.Topic, fix)
			}
			ends[s.Name] = b.Sources[i].Ends
		}
	}
	return ends, nil
}
