package correct

import (
	"context"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
)

// lagMarginDivisor gives the share of a compaction lag that allows for the clocks of the brokers.
const lagMarginDivisor = 10

// firstUncleaned returns an offset that the log cleaner cannot have reached, or 0 if none is known.
// The cleaner stops before the first record that is younger than min.compaction.lag.ms.
func firstUncleaned(ctx context.Context, cluster *kafka.Cluster, p kafka.TopicPartition) int64 {
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()

	const key = "min.compaction.lag.ms"
	configs, _ := cluster.TopicSettings(ctx, []string{p.Topic}, key) // after an error, the topic has no entry
	lag, err := strconv.ParseInt(configs[p.Topic][key], 10, 64)
	if err != nil || lag <= 0 {
		return 0
	}

	oldest := max(time.Now().UnixMilli()-lag+lag/lagMarginDivisor, 0)
	offsets, err := cluster.ListOffsets(ctx, []kafka.TopicPartition{p}, oldest, kafka.ReadUncommitted)
	if err != nil || offsets[p] < 0 {
		return 0
	}
	return max(offsets[p], 1)
}

// wasAbsent reports whether a key without a record before the savepoint had no row at that time.
//
// Compaction removes a row only when the cleaner has reached a later record of its key. A gap after
// the savepoint shows that the cleaner was there, whatever the topic's lag is now.
func (p *partition) wasAbsent(e *entry) bool {
	switch {
	case p.Before.To == 0:
		return true
	case p.Trimmed:
		return false
	case p.Again.To == 0:
		return true
	}
	return !p.Thinned && p.Uncleaned > 0 && e.offset >= p.Uncleaned
}
