// Package untidy has inputs with untidy clocks for jobs with a TTL, and the right results for them.
//
// Each event has a true time, which no job sees. The job gets a time in the value, called the
// column, and a Kafka timestamp. Either may be wrong, and the job gets the record when a producer
// happens to send it. The right result follows from the true times, except that a group outlives
// a pause which its Kafka timestamps do not show. The package imports nothing of Weir,
// so any suite can use it.
package untidy

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// TTL is the state TTL of each Script. Like all times in this package, it counts minutes.
const TTL = 60

// The topics of each Script. Versions is a table with a primary key.
const (
	Left     = "lefts"
	Right    = "rights"
	Versions = "versions"
	Result   = "result"
)

// Record is an input record.
type Record struct {
	// ID is the index in the result of Feed.Draw.
	ID, Key   int
	Topic     string
	Partition int
	// Happened is the true time. Column and Timestamp are what the record says.
	Happened, Column, Timestamp int
	// Sent is when the record reaches Kafka, and Committed is when a consumer may read it.
	Sent, Committed int
}

// At returns the time of a minute, for a feed that begins at start.
func At(start time.Time, minute int) time.Time { return start.Add(time.Duration(minute) * time.Minute) }

// Encode returns the Kafka key and value of r.
func (r Record) Encode(start time.Time) (key, value []byte) {
	key = fmt.Appendf(nil, `{"k":%d}`, r.Key)
	return key, fmt.Appendf(nil, `{"k":%d,"id":%d,"ts":%d}`, r.Key, r.ID, At(start, r.Column).UnixMilli())
}

// event returns a record of Left that is sent at once, with the right times.
func event(at, key, partition int) Record {
	return Record{Key: key, Topic: Left, Partition: partition, Happened: at, Column: at}.sentAt(at)
}

func (r Record) in(topic string) Record {
	r.Topic = topic
	return r
}

// sentAt returns r as sent and committed in the given minute, which also becomes its Kafka
// timestamp.
func (r Record) sentAt(minute int) Record {
	r.Sent, r.Timestamp, r.Committed = minute, minute, minute
	return r
}

// offBy returns r with a column that is wrong by the given minutes.
func (r Record) offBy(minutes int) Record {
	r.Column += minutes
	return r
}

// stamped lets the producer use the column as the Kafka timestamp.
func (r Record) stamped() Record {
	r.Timestamp = r.Column
	return r
}

// Feed is a kind of input, with the query that it puts to the test.
type Feed struct {
	Name  string
	Query Query
	// records makes an input from a set of random parameters; see shape.go.
	records func(*shape) []Record
}

// Draw returns one input of the kind, in the order of sending.
func (f Feed) Draw(random *rand.Rand) []Record {
	records := f.records(newShape(random))
	slices.SortStableFunc(records, func(a, b Record) int { return cmp.Compare(a.Sent, b.Sent) })
	for i := range records {
		records[i].ID = i
	}
	return records
}

// Partitions returns the number of partitions of each topic that has records.
func Partitions(records []Record) map[string]int {
	counts := map[string]int{}
	for _, r := range records {
		counts[r.Topic] = max(counts[r.Topic], r.Partition+1)
	}
	return counts
}
