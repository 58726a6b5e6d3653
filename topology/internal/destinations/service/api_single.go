package service

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/record"
)

// In the mode single, one request at a time would allow only 20 records a second to an API that answers
// in 50 ms. So the requests of different Kafka keys overlap. They start in the order of the partition,
// each after the previous one of its key has succeeded, and none starts after a failure or a stop. A
// graceful stop therefore leaves no acknowledged record after the cursor, unless a request has failed.

// startTime is the time after which a Write starts no further request, so that the cursor advances.
const startTime = time.Second

// recordID identifies a record of a partition, even if a truncated log uses its offset again.
type recordID struct{ offset, timestamp int64 }

func idOf(r *record.Record) recordID { return recordID{r.Offset, r.Timestamp} }

// singleWriter sends each record of one partition in a request of its own.
type singleWriter struct {
	to        *apiDestination
	partition int32
	rows      *rowReader
	// acknowledged has the records of the current batch that the API has accepted, but that are not
	// taken, because they follow a failed one.
	acknowledged map[recordID]bool
	// failed is the first record that has failed, or nil. failure is its error, until Write returns it.
	failed  *recordID
	failure error
}

// Write implements destination.Writer. If a request fails after earlier ones have succeeded, Write takes
// those, and the next call returns the error.
func (w *singleWriter) Write(ctx, calls context.Context, b destination.Batch) (destination.Progress, error) {
	if len(b.Records) == 0 {
		return destination.Progress{Cursor: b.Next}, nil
	}
	switch {
	case w.failed == nil || *w.failed != idOf(&b.Records[0]):
		w.send(ctx, calls, b.Records)
	case w.failure == nil: // an API that is down gets one request for each retry
		w.send(ctx, calls, b.Records[:1])
	}

	taken := 0
	for ; taken < len(b.Records) && w.acknowledged[idOf(&b.Records[taken])]; taken++ {
		delete(w.acknowledged, idOf(&b.Records[taken]))
	}
	if taken > 0 {
		return destination.Progress{Taken: taken, Cursor: b.After(taken)}, nil
	}
	err := w.failure
	w.failure = nil
	return destination.Progress{}, err
}

// send makes the requests for the first records, and notes their outcomes. The first record is then
// either acknowledged or failed.
func (w *singleWriter) send(ctx, calls context.Context, records []record.Record) {
	f := &flight{deadline: time.Now().Add(startTime), last: map[string]chan struct{}{}}
	outcomes := make([]error, len(records))
	started := 0
	for ; started < len(records); started++ {
		r := &records[started]
		if !w.acknowledged[idOf(r)] && !w.start(ctx, calls, f, r, &outcomes[started]) {
			break
		}
	}
	f.requests.Wait()

	w.failed, w.failure = nil, nil
	for i, err := range outcomes {
		id := idOf(&records[i])
		switch {
		case err == nil && i < started:
			w.acknowledged[id] = true
		case err != nil && w.failed == nil:
			w.failed, w.failure = &id, err
		}
	}
}

// flight has the requests of one Write.
type flight struct {
	requests  sync.WaitGroup
	hasFailed atomic.Bool
	deadline  time.Time
	// last has, for each Kafka key, a channel that is closed when its latest request has ended. All
	// records without a key count as one key.
	last map[string]chan struct{}
}

// isOver reports whether no further request may start. The first one always may.
func (f *flight) isOver() bool {
	return len(f.last) > 0 && (f.hasFailed.Load() || time.Now().After(f.deadline))
}

// start waits until the request for r may start, and reports whether it has started. It sets outcome to
// the error of the record, which for a started request is known only after f.requests.Wait.
func (w *singleWriter) start(ctx, calls context.Context, f *flight, r *record.Record, outcome *error) bool {
	request, err := w.encode(r)
	if err != nil {
		*outcome = err
		return false
	}
	if previous := f.last[string(r.Key)]; previous != nil {
		<-previous
	}
	if f.isOver() {
		return false
	}

	t := newTurns(w.to.throttle)
	if _, err := t.awaitTurn(ctx); err != nil {
		*outcome = err
		return false
	}
	if f.hasFailed.Load() {
		t.caller.Cancel()
		return false
	}

	ended := make(chan struct{})
	f.last[string(r.Key)] = ended
	f.requests.Go(func() {
		defer close(ended)
		if err := w.to.attempt(calls, t.caller, request, 1); err != nil {
			*outcome = err
			f.hasFailed.Store(true)
		}
	})
	return true
}

func (w *singleWriter) encode(r *record.Record) (*httpapi.Request, error) {
	next, err := w.rows.read(r.Value)
	if err != nil {
		return nil, refusal(err)
	}
	var q apiRequest
	q.add(r, next)
	return w.to.encode(&q, w.partition)
}
