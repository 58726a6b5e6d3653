package scan

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
)

// A gap in the offsets of a topic may be records that compaction has removed, or offsets that the
// broker never used. Kafka's log cleaner leaves alone all records that are younger than the topic's
// compaction lag. This file uses that to prove that a recent gap has lost nothing.

// LagSetting is the topic setting for the compaction lag.
const LagSetting = "min.compaction.lag.ms"

// lagMarginDivisor makes Uncleaned rely on only nine tenths of a compaction lag. The last tenth
// allows for a difference between this machine's clock and those of the brokers.
const lagMarginDivisor = 10

// CurrentLags returns the compaction lags of topics in milliseconds. It leaves out the topics whose
// settings cannot be read.
func CurrentLags(ctx context.Context, cluster *kafka.Cluster, topics ...string) map[string]int64 {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()

	configs, _ := cluster.TopicSettings(ctx, topics, LagSetting)
	lags := map[string]int64{}
	for topic, settings := range configs {
		if millis, err := strconv.ParseInt(settings[LagSetting], 10, 64); err == nil {
			lags[topic] = millis
		}
	}
	return lags
}

// Lag is the compaction lag that a topic is known to have had at an earlier time. If the topic's
// current setting is lower, the methods use the current one.
type Lag struct {
	Cluster *kafka.Cluster
	Topic   string
	Millis  int64
	// Since has, for each partition, the offset from which the lag applies. nil stands for all offsets.
	Since []int64
}

// Uncleaned returns, for each partition, an offset that the log cleaner cannot have reached. The
// cleaner stops before the first record that is younger than the lag. A partition has no entry if
// no such offset is known.
func (l Lag) Uncleaned(ctx context.Context, partitions ...int32) map[int32]int64 {
	if l.Millis <= 0 || len(partitions) == 0 {
		return nil
	}
	lag := min(CurrentLags(ctx, l.Cluster, l.Topic)[l.Topic], l.Millis) // an unknown lag is 0
	if lag <= 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	var asked []kafka.TopicPartition
	for _, p := range partitions {
		asked = append(asked, kafka.TopicPartition{Topic: l.Topic, Partition: p})
	}
	oldest := max(time.Now().UnixMilli()-lag+lag/lagMarginDivisor, 0)
	young, _ := l.Cluster.ListOffsets(ctx, asked, oldest, kafka.ReadUncommitted) // after an error, none is known

	uncleaned := map[int32]int64{}
	for p, offset := range young {
		switch {
		case offset < 0:
		case l.Since == nil:
			uncleaned[p.Partition] = offset
		case int(p.Partition) < len(l.Since):
			uncleaned[p.Partition] = max(offset, l.Since[p.Partition])
		}
	}
	return uncleaned
}

// RuleOut clears the gaps that a cursor of the topic has noted in a partition, if all of them are too
// recent for the log cleaner. Such gaps are unused offsets and not lost records: Redpanda takes one
// offset for each transaction, and no fetch returns it.
//
// The age alone is no proof, because an administrator may have lowered the lag for a while. So a gap
// must also lie where the broker may leave offsets unused; gapShape classifies that. For a broker
// that looks like Apache Kafka, only a single offset before the records of a transaction qualifies.
// For other brokers, any gap between record batches does.
func (l Lag) RuleOut(ctx context.Context, c *Cursor) {
	var doubtful []int32
	for p := range int32(len(c.gaps)) {
		if c.MayHaveUnused(p) {
			doubtful = append(doubtful, p)
		}
	}

	// The shapes above beforeTransaction qualify only on other brokers than Apache Kafka. Without a
	// lag nothing is ruled out anyway, so the request for the kind of broker is saved.
	needsOtherBroker := func(p int32) bool { return c.gaps[p].shape > beforeTransaction }
	if l.Millis > 0 && slices.ContainsFunc(doubtful, needsOtherBroker) && !isOtherBroker(ctx, l.Cluster) {
		doubtful = slices.DeleteFunc(doubtful, needsOtherBroker)
	}
	for p, uncleaned := range l.Uncleaned(ctx, doubtful...) {
		if c.gaps[p].first >= uncleaned {
			c.gaps[p] = Gaps{Trimmed: c.gaps[p].Trimmed}
		}
	}
}

// isOtherBroker reports whether the first broker that answers is not recognizable as Apache Kafka
// by its ApiVersions response.
func isOtherBroker(ctx context.Context, cluster *kafka.Cluster) bool {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	for _, id := range cluster.BrokerIDs() {
		if found, err := cluster.Fingerprint(ctx, id); err == nil {
			return found.Verification == kafka.VerificationUnknown
		}
	}
	return false
}
