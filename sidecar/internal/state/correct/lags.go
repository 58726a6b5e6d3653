package correct

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
)

// If a rollback finds no record of a key before the savepoint, either the key had no row then, or
// compaction has removed the record. Only in the first case may the rollback delete the key. The
// log cleaner leaves records alone that are younger than the topic's min.compaction.lag.ms, which
// this file calls its lag. So the lag can prove that the cleaner has not seen the key's newer
// records, and thus has not removed an older one; see partition.wasAbsent. This file notes each
// topic's lag in the checkpoint store, with the offsets from which it is known to apply.

const lagNoteVersion = 1

// lagNote is stored as JSON. It says that a topic had a compaction lag of Millis at a moment when
// its partitions had the end offsets Since.
type lagNote struct {
	Version int     `json:"version"`
	Millis  int64   `json:"millis"`
	Since   []int64 `json:"since"`
}

// Lags remembers since when each upsert topic has had its compaction lag. A lag proves nothing
// about records that were written before it was set, because the log cleaner may have processed
// them already.
type Lags struct {
	Kafka   *kafka.Cluster
	Catalog *checkpoint.Catalog
}

func (l Lags) notes() checkpoint.Notes { return l.Catalog.Notes("compaction-lags") }

// Note asks Kafka for the current lag of each topic in w, and stores a new lagNote if the stored
// one is outdated. w has the end offsets of the output topics at the start of an attempt.
func (l Lags) Note(ctx context.Context, w *checkpoint.Written) error {
	ends := map[string][]int64{}
	for _, t := range w.Topics {
		if len(t.Ends) > 0 {
			ends[t.Topic] = t.Ends
		}
	}
	if len(ends) == 0 {
		return nil
	}

	for topic, lag := range scan.CurrentLags(ctx, l.Kafka, slices.Sorted(maps.Keys(ends))...) {
		if err := l.noteTopic(ctx, topic, lag, ends[topic]); err != nil {
			return err
		}
	}
	return nil
}

// noteTopic replaces the note of a topic, unless that note is still right. It is right if the lag
// is the same, and if it has an offset for each partition. A lag of 0 proves nothing, and so needs
// no offsets. Keeping the note keeps its earlier offsets, which cover more records.
func (l Lags) noteTopic(ctx context.Context, topic string, lag int64, ends []int64) error {
	was, err := l.noted(ctx, topic)
	if err != nil || was.Millis == lag && (lag == 0 || len(was.Since) == len(ends)) {
		return err
	}

	// A crash after the removal leaves no note, which proves nothing. That is safer than the outdated one.
	if err := l.notes().Remove(ctx, topic); err != nil {
		return err
	}
	text, _ := json.Marshal(lagNote{lagNoteVersion, lag, ends}) // numbers always marshal
	return l.notes().Create(ctx, topic, string(text))
}

func (l Lags) noted(ctx context.Context, topic string) (lagNote, error) {
	text, err := l.notes().Get(ctx, topic)
	return parseLagNote(text), err
}

// parseLagNote returns the zero value for a note that is missing, damaged or from a later release.
func parseLagNote(text string) (n lagNote) {
	if json.Unmarshal([]byte(text), &n) != nil || n.Version != lagNoteVersion {
		return lagNote{}
	}
	return n
}

// of returns the noted lag of a topic. That lag is 0 if the note cannot be read.
func (l Lags) of(ctx context.Context, topic string) scan.Lag {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()

	was, err := l.noted(ctx, topic)
	if err != nil || len(was.Since) == 0 {
		return scan.Lag{}
	}
	return scan.Lag{Cluster: l.Kafka, Topic: topic, Millis: was.Millis, Since: was.Since}
}

// firstUncleaned returns an offset that the log cleaner cannot have reached, or 0 if none is known.
func (l Lags) firstUncleaned(ctx context.Context, p kafka.TopicPartition) int64 {
	offset, known := l.of(ctx, p.Topic).Uncleaned(ctx, p.Partition)[p.Partition]
	if !known {
		return 0
	}
	// A result of 0 would mean that no offset is known. If the cleaner has not reached offset 0, it
	// has not reached offset 1 either.
	return max(offset, 1)
}
