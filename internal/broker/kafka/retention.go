package kafka

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

// This file tells which offsets the log of a partition still holds, and how long a topic keeps its
// records.

// Extent is what the log of a partition holds: the offsets from First up to, but not including, End.
type Extent struct{ First, End int64 }

// Extents asks for what the logs hold. It asks again while leaders move, until ctx ends.
func (c *Cluster) Extents(ctx context.Context, parts []TopicPartition) (map[TopicPartition]Extent, error) {
	first, err := c.ListOffsets(ctx, parts, Earliest, sarama.ReadUncommitted)
	if err != nil {
		return nil, err
	}
	end, err := c.ListOffsets(ctx, parts, Latest, sarama.ReadUncommitted)
	all := make(map[TopicPartition]Extent, len(parts))
	for p, offset := range first {
		all[p] = Extent{offset, end[p]}
	}
	return all, err
}

// ExtentsNow asks once for the first and the end offset of each partition. A partition whose
// request fails has no entry, and the error says why.
func (c *Cluster) ExtentsNow(ctx context.Context, parts []TopicPartition) (map[TopicPartition]Extent, error) {
	first, err := c.listNow(ctx, parts, Earliest)
	end, endErr := c.listNow(ctx, slices.Collect(maps.Keys(first)), Latest)
	all := make(map[TopicPartition]Extent, len(end))
	for p, offset := range end {
		all[p] = Extent{first[p], offset}
	}
	return all, errors.Join(err, endErr)
}

// Since returns, for each partition, the offset of the first record with that timestamp or a later
// one, -1 where there is none. Like ExtentsNow, it omits partitions whose request fails.
func (c *Cluster) Since(ctx context.Context, parts []TopicPartition, t time.Time) (map[TopicPartition]int64, error) {
	return c.listNow(ctx, parts, t.UnixMilli())
}

// listNow asks each leader once.
func (c *Cluster) listNow(ctx context.Context, parts []TopicPartition, at int64) (map[TopicPartition]int64, error) {
	found := make(map[TopicPartition]int64, len(parts))
	err := c.listEach(ctx, parts, offsetQuery{at, sarama.ReadUncommitted, Control}, found)
	if err != nil {
		_ = c.Refresh(ctx, topicsOf(parts)...) // the next call reports any lasting error
	}
	return found, err
}

// Retention is how much of a topic its brokers keep. Both bounds are 0 where there is none.
type Retention struct {
	Age time.Duration
	// Bytes is for each partition.
	Bytes int64
}

// Retention returns the retention limits of topics. A topic whose configs cannot be read has no
// entry. It needs the same ACL as TopicSettings.
func (c *Cluster) Retention(ctx context.Context, topics []string) (map[string]Retention, error) {
	const policy, age, bytes = "cleanup.policy", "retention.ms", "retention.bytes"
	all, err := c.TopicSettings(ctx, topics, policy, age, bytes)
	found := map[string]Retention{}
	for topic, s := range all {
		var r Retention
		if s[policy] == "" || strings.Contains(s[policy], "delete") { // compact-only topics have no retention
			r.Age = time.Duration(limit(s[age], maxAge)) * time.Millisecond
			r.Bytes = limit(s[bytes], maxBytes)
		}
		found[topic] = r
	}
	return found, err
}

// maxAge is the longest time in milliseconds that fits into a time.Duration.
const maxAge = int64(1<<63-1) / int64(time.Millisecond)

// maxBytes is beyond any disk. Users write larger values to mean no limit.
const maxBytes = 1 << 56

// limit parses a retention setting. It returns 0 for no limit, which is a value that is negative,
// above most, or not a number. Since 0 has that meaning, a setting of 0 is returned as 1.
func limit(text string, most int64) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 || n > most {
		return 0
	}
	return max(n, 1)
}
