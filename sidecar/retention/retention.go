// Package retention warns before Kafka's retention deletes input that a restore would have to read
// again.
//
// A checkpoint is usable only while the input after it exists. Brokers keep deleting records while
// a job is stalled or lags. Once they pass its last committed position, the next restart stops at
// the gap. A Guard therefore compares positions with the logs periodically. It uses record
// timestamps for time-based retention, as brokers do, and the growth rate for size-based retention.
package retention

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// Cluster is the part of kafka.Cluster that a Guard queries: the start and end offsets of logs, the
// first offsets at or after a time, and the retention settings of topics. Each method may return
// partial results together with an error.
type Cluster interface {
	ExtentsNow(ctx context.Context, parts []kafka.TopicPartition) (map[kafka.TopicPartition]kafka.Extent, error)
	Since(ctx context.Context, parts []kafka.TopicPartition, t time.Time) (map[kafka.TopicPartition]int64, error)
	Retention(ctx context.Context, topics []string) (map[string]kafka.Retention, error)
}

// Need is the input that one restore would read again: all records from Positions onward. A need
// advances when its positions do, as those of the last checkpoint do with each commit.
type Need struct {
	// Name identifies the need across calls of Look.
	Name      string
	Positions []record.Position
}

// Level is the severity of a risk.
type Level uint8

// The levels. Near means that less than a quarter of the retention time or log size remains, and
// the need is not catching up. Urgent is the same with less than a tenth. Gone means that records
// are already deleted.
const (
	Safe Level = iota
	Near
	Urgent
	Gone
)

// Risk is the partition of a source in which a need is nearest to losing input.
type Risk struct {
	Need string
	// Position is where reading would resume. First is the log start offset.
	record.Position
	First int64
	// Left is the minimum time until the record at Position is deleted. It is valid only if Known
	// is true.
	Left  time.Duration
	Known bool
	Level Level
}

// Guard checks the logs periodically. One goroutine uses it.
type Guard struct {
	cluster Cluster
	// patience is how long a position may stay unchanged before that counts as a stall.
	patience time.Duration
	// retention is what the brokers have last told of each topic.
	retention map[string]kafka.Retention
	// suspect makes the first Look treat every need with unread records as slow; see Suspect.
	suspect bool
	// looked is the time of the last Look. ends, paces and risks are its log end offsets, progress
	// measurements and results.
	looked time.Time
	ends   map[kafka.TopicPartition]int64
	paces  map[place]pace
	risks  map[place]Risk
}

// place identifies one partition of one source in one need.
type place struct {
	need, source string
	kafka.TopicPartition
}

// pace is a measurement of a need's progress in one partition. It is renewed when the position
// advances, or has stood still for the guard's patience.
type pace struct {
	at time.Time
	// offset is the position, and end the log end offset at that time.
	offset, end int64
	// slow is true if the need advances too slowly to stay ahead of retention.
	slow bool
}

// New returns a guard. Positions advance only at commits, so patience is the time that a job may
// take between commits.
func New(c Cluster, patience time.Duration) *Guard {
	return &Guard{cluster: c, patience: patience, retention: map[string]kafka.Retention{}}
}

// Suspect makes the first Look treat every need with unread records as slow. Call it if the job is
// already known to make no progress.
func (g *Guard) Suspect() { g.suspect = true }

// ages are percentages of a topic's retention time, in ascending order. The second is the threshold
// of Near, and the third that of Urgent. The others refine the estimate of the time left.
var ages = [...]int64{50, 75, 90, 95, 99}

// nearAge and urgentAge are the indexes of those thresholds in ages.
const nearAge, urgentAge = 1, 2

// share returns a percentage of a duration.
func share(of time.Duration, percent int64) time.Duration { return of / 100 * time.Duration(percent) }

// Look returns one risk for each source of each need, in the order of needs and of their positions.
// Detecting a stall takes two calls, so the first reports neither Near nor Urgent unless Suspect
// was called. If a topic's retention is unknown, only Gone is detected. A partition without a
// response keeps its last level.
func (g *Guard) Look(ctx context.Context, now time.Time, needs []Need) ([]Risk, error) {
	l := look{now: now, older: map[kafka.TopicPartition][len(ages)]int64{}}
	var topics []string
	for _, n := range needs {
		for _, p := range n.Positions {
			l.parts = append(l.parts, partition(p))
			topics = append(topics, p.Topic)
		}
	}
	l.parts, topics = unique(l.parts), unique(topics)
	var err error
	l.extents, err = g.cluster.ExtentsNow(ctx, l.parts)
	if err != nil && len(l.extents) == 0 {
		return nil, err
	}
	told, err := g.cluster.Retention(ctx, topics)
	if err != nil && ctx.Err() != nil {
		return nil, err // other errors only omit topics, such as those without an ACL
	}
	maps.Copy(g.retention, told)
	l.retention = g.retention
	for _, topic := range topics {
		if err := l.date(ctx, g.cluster, topic, needs); err != nil {
			return nil, err
		}
	}
	return g.judge(&l, needs), nil
}

func partition(p record.Position) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
}

func unique[T comparable](list []T) []T {
	seen := map[T]bool{}
	return slices.DeleteFunc(list, func(x T) bool {
		again := seen[x]
		seen[x] = true
		return again
	})
}

// look is what one call of Look has learned from the brokers.
type look struct {
	now   time.Time
	parts []kafka.TopicPartition
	// extents has the start and end offsets of each log. It lacks those whose requests have failed.
	extents   map[kafka.TopicPartition]kafka.Extent
	retention map[string]kafka.Retention
	// older holds, for each entry of ages, the offset before which all records are at least that
	// old.
	older map[kafka.TopicPartition][len(ages)]int64
}

// sees reports whether all requests for partition p succeeded.
func (l *look) sees(p kafka.TopicPartition) bool {
	_, ok := l.extents[p]
	return ok
}

// date finds out how old the records of one topic are, and stores that in l.older. For each entry
// of ages, it asks the brokers for the first offset that is younger. It stops at the first age that
// no needed record has reached.
func (l *look) date(ctx context.Context, c Cluster, topic string, needs []Need) error {
	keep := l.retention[topic].Age
	if keep == 0 {
		return nil
	}
	for i, percent := range ages {
		parts := slices.DeleteFunc(slices.Clone(l.parts),
			func(p kafka.TopicPartition) bool { return p.Topic != topic || !l.sees(p) })
		since, err := c.Since(ctx, parts, l.now.Add(-share(keep, percent)))
		if err != nil && ctx.Err() != nil {
			return err
		}
		for _, p := range parts {
			offset, told := since[p]
			if !told {
				delete(l.extents, p) // otherwise its records would count as recent
				continue
			}
			if offset < 0 { // nothing is that new
				offset = l.extents[p].End
			}
			older := l.older[p]
			older[i] = offset
			l.older[p] = older
		}
		if !slices.ContainsFunc(needs, func(n Need) bool {
			return slices.ContainsFunc(n.Positions, func(p record.Position) bool {
				return p.Topic == topic && p.Offset < l.older[partition(p)][i]
			})
		}) {
			return nil
		}
	}
	return nil
}
