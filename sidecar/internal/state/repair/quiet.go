package repair

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
)

// A rebuild must know how old the records were that Kafka has deleted. If a topic gets one batch
// each night, the first remaining record is a day newer than the last deleted one, and is a poor
// estimate. So the job stores a mark at each such gap: an offset, and the greatest event time
// before it. missing.go reads the marks.

const (
	// quietPeriod is the smallest gap in the event time of a partition that gets a mark.
	quietPeriod = 10 * time.Minute
	// maxMarks limits the marks of a job, in memory and in the store.
	maxMarks = 1024
)

// QuietPeriods notes where the event time of a partition leaps between two checkpoints. Once Kafka
// has deleted the records before such a leap, nothing else tells how old they were. Any goroutine
// may use it.
type QuietPeriods struct {
	mu sync.Mutex
	// last has the marks at the previous checkpoint. unstored has those that Store has yet to write.
	last     map[sourcePartition]checkpoint.TimeMark
	unstored []checkpoint.TimeMark
}

type sourcePartition struct {
	source    string
	partition int32
}

// marksOf returns a mark for each position with an event time. w may be nil.
func marksOf(positions []record.Position, w *checkpoint.Written) map[sourcePartition]checkpoint.TimeMark {
	marks := map[sourcePartition]checkpoint.TimeMark{}
	for _, p := range positions {
		greatest, known := greatestTime(p)
		if w == nil || !known {
			continue
		}
		marks[sourcePartition{p.Source, p.Partition}] = checkpoint.TimeMark{
			Topic: p.Topic, TopicID: p.TopicID, Partition: p.Partition, Offset: p.Offset,
			From: w.EventTimes[subscription.SourceOf(p.Source)].From, Greatest: greatest,
		}
	}
	return marks
}

// Observe takes the positions at the start of an attempt, and then those of each checkpoint. If the
// greatest event time of a partition has risen by quietPeriod or more since the previous call, the
// previous position becomes a mark.
func (q *QuietPeriods) Observe(positions []record.Position, w *checkpoint.Written) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := marksOf(positions, w)
	for at, was := range q.last {
		was.Next = now[at].Greatest
		if was.Next-was.Greatest >= quietPeriod.Milliseconds() {
			q.unstored = append(q.unstored, was)
		}
	}
	q.last, q.unstored = now, thin(q.unstored)
}

// Store adds the new marks to those in the catalog. After an error, the next call tries again.
func (q *QuietPeriods) Store(ctx context.Context, catalog *checkpoint.Catalog) {
	q.mu.Lock()
	added := q.unstored
	q.unstored = nil
	q.mu.Unlock()

	add := func(marks []checkpoint.TimeMark) []checkpoint.TimeMark { return thin(append(marks, added...)) }
	// The error need not be reported: a failing store also shows in the errors of checkpoints.
	if len(added) > 0 && catalog.UpdateTimeMarks(ctx, add) != nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.unstored = add(q.unstored)
	}
}

// thin reduces marks to at most maxMarks. It prefers the marks of long gaps, and recent marks to
// old ones.
func thin(marks []checkpoint.TimeMark) []checkpoint.TimeMark {
	return worthiest(marks, maxMarks, func(m checkpoint.TimeMark) (int64, int64) {
		return m.Next - m.Greatest, m.Greatest
	})
}

// worthiest returns up to limit elements, those with the highest ratio of size to age. measure
// returns an element's size, and the event time from which its age counts.
func worthiest[T any](list []T, limit int, measure func(T) (size, eventTime int64)) []T {
	if len(list) <= limit {
		return list
	}
	now := time.Now().UnixMilli()
	worth := func(element T) float64 {
		size, eventTime := measure(element)
		return float64(size) / float64(max(now-eventTime, 1))
	}
	slices.SortFunc(list, func(a, b T) int { return cmp.Compare(worth(b), worth(a)) })
	return list[:limit]
}
