package correct

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
)

const (
	lagSetting     = "min.compaction.lag.ms"
	lagNoteVersion = 1
	// lagMarginDivisor gives the share of a compaction lag that allows for the clocks of the brokers.
	lagMarginDivisor = 10
)

// lagNote is stored as JSON. It says that a topic had a compaction lag when its partitions ended at Since.
type lagNote struct {
	Version int     `json:"version"`
	Millis  int64   `json:"millis"`
	Since   []int64 `json:"since"`
}

// Lags remembers since when each upsert topic has had its compaction lag. A lag proves nothing about
// earlier records, which the log cleaner may have passed before the lag was set.
type Lags struct {
	Kafka   *kafka.Cluster
	Catalog *checkpoint.Catalog
}

func (l Lags) notes() checkpoint.Notes { return l.Catalog.Notes("compaction-lags") }

// Note stores the lags that have changed. w describes the outputs at the start of an attempt.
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

	for topic, lag := range l.current(ctx, slices.Sorted(maps.Keys(ends))...) {
		if err := l.noteTopic(ctx, topic, lag, ends[topic]); err != nil {
			return err
		}
	}
	return nil
}

func (l Lags) noteTopic(ctx context.Context, topic string, lag int64, ends []int64) error {
	was, err := l.noted(ctx, topic)
	if err != nil || was.Millis == lag && (lag == 0 || len(was.Since) == len(ends)) {
		return err
	}

	if err := l.notes().Remove(ctx, topic); err != nil {
		return err
	}
	text, _ := json.Marshal(lagNote{lagNoteVersion, lag, ends}) // numbers always marshal
	return l.notes().Create(ctx, topic, string(text))
}

// current returns the lags in milliseconds. It leaves out the topics whose settings cannot be read.
func (l Lags) current(ctx context.Context, topics ...string) map[string]int64 {
	configs, _ := l.Kafka.TopicSettings(ctx, topics, lagSetting)
	lags := map[string]int64{}
	for topic, settings := range configs {
		if millis, err := strconv.ParseInt(settings[lagSetting], 10, 64); err == nil {
			lags[topic] = millis
		}
	}
	return lags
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

// firstUncleaned returns an offset that the log cleaner cannot have reached, or 0 if none is known.
// The cleaner stops before the first record that is younger than the lag.
func (l Lags) firstUncleaned(ctx context.Context, p kafka.TopicPartition) int64 {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()

	was, err := l.noted(ctx, p.Topic)
	if err != nil || int(p.Partition) >= len(was.Since) {
		return 0
	}
	lag := min(l.current(ctx, p.Topic)[p.Topic], was.Millis) // an unknown lag is 0
	if lag <= 0 {
		return 0
	}

	oldest := max(time.Now().UnixMilli()-lag+lag/lagMarginDivisor, 0)
	offsets, err := l.Kafka.ListOffsets(ctx, []kafka.TopicPartition{p}, oldest, kafka.ReadUncommitted)
	if err != nil || offsets[p] < 0 {
		return 0
	}
	return max(offsets[p], was.Since[p.Partition], 1)
}
