// Package backlog writes a history of orders and payments to Kafka. It has SQL jobs with a TTL over
// that history, and computes their results with DuckDB.
package backlog

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/kafkatest"
)

// TTL is the state TTL of all jobs in this package.
const TTL = time.Hour

const partitions, shops = 6, 50

// History describes the records.
type History struct {
	Orders int
	// Span is the time from the first order to the last one.
	Span time.Duration
	// Returning reuses the IDs of orders: each ID comes again after 3% of Span.
	Returning bool
	// Loaded gives all records the same Kafka timestamp, that of the end of the history, as if they
	// had been loaded at once. It leaves out the late payments, because by that timestamp they
	// would not be late, and would match their orders.
	Loaded bool
}

// event is a record about the order with the number order. slot is its place in time: the record is
// written at the same time as the order with that number, which is the same or a later one.
type event struct{ order, slot int }

// orders yields each order in its own slot. It yields every fifth order once more, a thousandth of
// Span later, as a duplicate for the jobs to remove.
func (h History) orders(yield func(event) bool) {
	for slot := range h.Orders {
		repeated := slot - h.Orders/1000
		if !yield(event{slot, slot}) || repeated >= 0 && repeated%5 == 0 && !yield(event{repeated, slot}) {
			return
		}
	}
}

// payments yields at most one payment for each order. Most come 1/400 of Span after their order,
// and that of every eleventh order comes 3/200 of Span after it. If Span is 100 TTLs, the prompt
// ones thus take a quarter of a TTL, and the late ones one and a half, which is too late for the
// join. A payment that would come after the last order is left out.
func (h History) payments(yield func(event) bool) {
	for slot := range h.Orders {
		if prompt := slot - h.Orders/400; prompt >= 0 && prompt%11 != 0 && !yield(event{prompt, slot}) {
			return
		}
		if late := slot - h.Orders*3/200; !h.Loaded && late >= 0 && late%11 == 0 && !yield(event{late, slot}) {
			return
		}
	}
}

// record encodes an event. The partition depends on the ID, so the orders of a shop are in all
// partitions. The ID is long in order to make the state large: a job can leave unused fields out of
// its state, but needs the ID.
//
// The history is divided into 50 periods. In every third one, the orders of the shops 0 to 4 go to
// the shops 50 to 54 instead. All ten thus have pauses, in which their totals can expire.
func (h History) record(e event, start time.Time) kafkatest.Record {
	number, shop := e.order, e.order%shops
	if h.Returning {
		number %= h.Orders * 3 / 100
	}
	if shop < 5 && e.order*50/h.Orders%3 == 0 {
		shop += shops
	}

	id, at := sha256.Sum256(fmt.Append(nil, number)), start.Add(h.Span/time.Duration(h.Orders)*time.Duration(e.slot))
	value := fmt.Appendf(nil, `{"id":"%x","shop":%d,"cents":%d,"ts":%d}`, id, shop, 1+e.order%997, at.UnixMilli())
	if h.Loaded {
		at = start.Add(h.Span)
	}
	return kafkatest.Record{Partition: int32(id[0] % partitions), Value: value, Time: at.Truncate(time.Millisecond)}
}

// Backlog is a History in Kafka, with a copy in files.
type Backlog struct {
	kafka            *kafkatest.Endpoint
	orders, payments topic
}

// topic is a Kafka topic, with the path of the file that has a copy of its values.
type topic struct {
	name, file string
	records    int64
}

// Write creates and fills the topics. The history ends at the current time.
func Write(t testing.TB, kafka *kafkatest.Endpoint, h History) *Backlog {
	t.Helper()
	start := time.Now().Add(-h.Span)
	write := func(name string, events iter.Seq[event]) topic {
		out := topic{name: kafka.CreateTopic(name, partitions), file: filepath.Join(t.TempDir(), name+".jsonl")}
		if err := out.fill(kafka, events, func(e event) kafkatest.Record { return h.record(e, start) }); err != nil {
			t.Fatal(err)
		}
		return out
	}
	return &Backlog{kafka, write("orders", h.orders), write("payments", h.payments)}
}

// fill writes each event to the topic, and its value as a line to the file, which DuckDB reads.
func (t *topic) fill(kafka *kafkatest.Endpoint, events iter.Seq[event], encode func(event) kafkatest.Record) error {
	file, err := os.Create(t.file)
	if err != nil {
		return err
	}

	const batchRecords = 10_000
	var batch []kafkatest.Record
	lines := bufio.NewWriter(file)
	for e := range events {
		if len(batch) == batchRecords {
			kafka.Produce(t.name, batch...)
			batch = batch[:0]
		}
		r := encode(e)
		batch = append(batch, r)
		t.records++
		_, _ = fmt.Fprintf(lines, "%s\n", r.Value) // Flush returns the error
	}
	kafka.Produce(t.name, batch...)
	return errors.Join(lines.Flush(), file.Close())
}
