package appended

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
)

// A result is not missing if retention has deleted it. The deleted records cannot be read, so this
// file finds a time after which a partition has lost none. Retention by time deletes only records
// that are older than retention.ms. For any other deletion, the time is that of the first remaining
// record, plus the greatest disorder among the records that follow it.

// disorderSample is the number of a partition's first offsets that show their disorder.
const disorderSample = 10_000

// retention describes what Kafka does to the records of a topic.
type retention struct {
	// isCompacted is true with cleanup.policy=compact, and hasAppendTimes if the brokers replace timestamps.
	isCompacted, hasAppendTimes bool
	// expiry is the time before which retention by time may have deleted records, or record.NoTime.
	expiry int64
	// deleted has the latest timestamp that a deleted record can have, for each partition that has lost
	// records of the compared range. deletedInAny is the greatest of them.
	deleted      map[int32]int64
	deletedInAny int64
}

// readRetention reads the settings of a topic. If it cannot, only the records show what is deleted.
func readRetention(ctx context.Context, client *scan.Client, topic string) retention {
	const policy, age, times = "cleanup.policy", "retention.ms", "message.timestamp.type"
	ctx, cancel := context.WithTimeout(ctx, scan.Patience)
	defer cancel()
	all, _ := client.Cluster.TopicSettings(ctx, []string{topic}, policy, age, times)

	r := retention{
		isCompacted: strings.Contains(all[topic][policy], "compact"), hasAppendTimes: all[topic][times] == "LogAppendTime",
		expiry: record.NoTime, deleted: map[int32]int64{}, deletedInAny: record.NoTime,
	}
	if millis, err := strconv.ParseInt(all[topic][age], 10, 64); err == nil && millis >= 0 {
		r.expiry = time.Now().UnixMilli() - millis
	}
	return r
}

// readFirstRecords sets r.deleted. trimmed has the remaining offsets of those partitions.
func (r *retention) readFirstRecords(
	ctx context.Context, client *scan.Client, t *scan.Topic, trimmed map[int32]scan.Span,
) error {
	for p, log := range trimmed {
		log.To = min(log.To, log.From+disorderSample)
		first, greatest, disorder := record.EndOfTime, record.NoTime, int64(0)
		err := client.Each(ctx, t, scan.Only(p, log), func(next *scan.Record) error {
			at := next.Timestamp.UnixMilli()
			if greatest == record.NoTime {
				first = at
			}
			greatest = max(greatest, at)
			disorder = max(disorder, greatest-at)
			return nil
		})
		if err != nil {
			return err
		}
		r.deleted[p] = max(first+disorder, r.expiry)
		r.deletedInAny = max(r.deletedInAny, r.deleted[p])
	}
	return nil
}
