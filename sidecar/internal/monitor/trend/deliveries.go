package trend

import (
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// deliveryWaits finds the partitions of sinks that have records to deliver and take none, as when a
// write hangs without an error.
type deliveryWaits struct {
	waits map[deliveryID]deliveryWait
}

type deliveryID struct {
	sink      string
	partition int32
}

// deliveryWait tells since when the record at offset has been the next one to write.
type deliveryWait struct {
	offset int64
	since  time.Time
}

// fill takes note of the deliveries, and sets their WaitSeconds.
func (w *deliveryWaits) fill(now time.Time, deliveries []jobstatus.Delivery) {
	before := w.waits
	w.waits = map[deliveryID]deliveryWait{}

	for i := range deliveries {
		d := &deliveries[i]
		// The writer has taken all records, even if it has not made them durable yet.
		if d.Lag <= d.Buffered {
			continue
		}

		id, next := deliveryID{d.Sink, d.Partition}, d.Cursor+d.Buffered
		wait, known := before[id]
		if !known || wait.offset != next {
			wait = deliveryWait{offset: next, since: now}
		}
		w.waits[id] = wait
		d.WaitSeconds = now.Sub(wait.since).Seconds()
	}
}
