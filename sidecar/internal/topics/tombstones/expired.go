package tombstones

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
)

// PolicyKey is the topic setting that tells whether Kafka compacts a topic.
const PolicyKey = "cleanup.policy"

// IsCompacted reports whether a topic is known to be compacted. config may be nil.
func IsCompacted(config kafka.Settings) bool { return strings.Contains(config[PolicyKey], "compact") }

// MayBeTrimmed reports whether Kafka also deletes the oldest records of a topic, so that it may lack
// live rows.
func MayBeTrimmed(config kafka.Settings) bool { return strings.Contains(config[PolicyKey], "delete") }

// IsKnown reports whether config tells if and when Kafka removes the tombstones of a topic.
func IsKnown(config kafka.Settings) bool {
	_, err := strconv.ParseInt(config[RetentionKey], 10, 64)
	return config[PolicyKey] != "" && (err == nil || !IsCompacted(config))
}

// Retention returns how long a topic keeps its tombstones, or nil unless it is known to remove them.
func Retention(config kafka.Settings) *time.Duration {
	millis, err := strconv.ParseInt(config[RetentionKey], 10, 64)
	if err != nil || millis < 0 || millis > math.MaxInt64/int64(time.Millisecond) || !IsCompacted(config) {
		return nil
	}
	return new(time.Duration(millis) * time.Millisecond)
}

// MayHaveExpired reports whether Kafka may have removed a tombstone that a reader needs, if all its
// unread records were written after since. The same holds if the reader had no rows until then: Kafka
// removes a value a whole delete.retention.ms before it removes the tombstone. A zero time means
// that the reader has no rows yet. Without the setting, Kafka's default applies.
func MayHaveExpired(config kafka.Settings, since time.Time) bool {
	return !since.IsZero() && since.Before(Expiry(config, time.Now()))
}

// ExpiredError means that a table may have rows whose tombstones Kafka has removed unread.
type ExpiredError struct {
	Table, Topic string
	Partition    int32
	// Offset is where the gap begins, and Since is the time of readmark.Mark.
	Offset int64
	Since  time.Time
	// Latest is the latest such time in the stored positions of the topic, or zero. The consent covers
	// it too, so that one flag serves all partitions.
	Latest time.Time
	// CanReload is true if weir rebuild can reload the table.
	CanReload bool
}

// Error names the gap, and the steps that delete the rows.
func (e *ExpiredError) Error() string {
	remedy := "write the tombstones of the deleted rows again, and start the job with the flag below"
	if e.CanReload {
		remedy = "start the job with the flag below, and once it has caught up, run weir rebuild FILE --reload " +
			e.Table + "\nIf the topic has gained partitions, first write the tombstones of the deleted rows again"
	}
	return fmt.Sprintf("table %s may have rows that were deleted: compaction has removed records of %s-%d from offset "+
		"%d on, and the job has been behind there since %s, which is longer than the topic's %s\n"+
		"To delete those rows, %s",
		e.Table, e.Topic, e.Partition, e.Offset, e.Since.UTC().Format(time.RFC3339), RetentionKey, remedy)
}

// OperatorDecides reports that the error needs an administrator. A restart cannot fix it.
func (e *ExpiredError) OperatorDecides() bool { return true }

// Loss returns the value of --accept-loss with which the job reads on after the gap.
//
// The job may commit further checkpoints before it reaches a gap, and one outage can leave many gaps.
// So no offset identifies the incident. The ID is a time in seconds instead, and accepts the gaps in
// each partition that has been behind since then or earlier. It accepts no later incident, because
// the job catches up in between.
func (e *ExpiredError) Loss() string {
	return consent.Value(e.Table, fmt.Sprintf("%08x", max(e.Since.Unix(), e.Latest.Unix())))
}

// IsAccepted reports whether the values of --accept-loss cover e.
func (e *ExpiredError) IsAccepted(values []string) bool {
	return slices.ContainsFunc(values, func(value string) bool {
		table, id := consent.Split(value)
		seconds, err := strconv.ParseInt(id, 16, 64)
		// The ID of another kind of loss is a hash, which hardly ever lies in this range.
		return err == nil && table == e.Table && e.Since.Unix() <= seconds && seconds <= time.Now().Unix()
	})
}
