package service

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/service"
)

const (
	// maxCalls is the number of calls that a sink has in flight at most.
	maxCalls = 8
	// growAfter is the number of successful calls in a row after which a halved batch doubles.
	growAfter = 8
)

// serviceDestination posts records to the service of a sink with deliver.
type serviceDestination struct {
	*Delivery
	sink, topic string
	client      *service.Client
	stats       service.Stats
	throttle    *service.Throttle
}

func newServiceDestination(to *Delivery, env destination.Env) *serviceDestination {
	d := &serviceDestination{
		Delivery: to, sink: env.Sink, topic: env.Topic,
		throttle: service.NewThrottle(to.Endpoint.Timeout, maxCalls, to.Batch),
	}
	d.client = service.NewClient(to.Endpoint, maxCalls, &d.stats)
	d.client.Trace(env.Tracer)
	return d
}

// Writer implements destination.Destination.
func (d *serviceDestination) Writer(int32) destination.Writer {
	return &serviceWriter{to: d, turns: newTurns(d.throttle), limit: d.Batch}
}

// Calls returns the counters of calls to the service. The code that runs destinations tests for this
// optional method, and shows the counters in the status of the sink.
func (d *serviceDestination) Calls() *service.Stats { return &d.stats }

// Close implements destination.Destination.
func (d *serviceDestination) Close() { d.client.Close() }

// serviceWriter posts the records of one partition, with one call in flight.
type serviceWriter struct {
	to *serviceDestination
	*turns
	// limit is the most records in the next call, and successes counts the calls since it changed.
	limit, successes int
}

// Write makes one call with the first records of b. The context ctx limits the wait for the
// throttle, and the context calls limits the call itself.
func (w *serviceWriter) Write(ctx, calls context.Context, b destination.Batch) (destination.Progress, error) {
	if len(b.Records) == 0 {
		return destination.Progress{Cursor: b.Next}, nil
	}
	size, err := w.awaitTurn(ctx)
	if err != nil {
		return destination.Progress{}, err
	}
	call := w.to.newCall(b.Records[:min(len(b.Records), size, w.limit)])
	call.Checkpoint = b.Checkpoint
	n, begin := len(call.Entries), time.Now()
	err = w.to.client.Post(calls, call)
	suspect := w.caller.End(n, time.Since(begin), err)
	if failed, ok := errors.AsType[*service.Error](err); ok {
		err = w.failed(failed, n, suspect)
	}
	if err != nil {
		return destination.Progress{}, err
	}
	w.succeeded()
	return destination.Progress{Taken: n, Cursor: b.After(n)}, nil
}

// succeeded marks the service as available, and doubles a reduced limit after growAfter successes.
func (w *serviceWriter) succeeded() {
	w.to.stats.SetAvailable()
	w.successes++
	if w.successes == growAfter {
		w.limit, w.successes = min(2*w.limit, w.to.Batch), 0
	}
}

// failed adjusts the batch size after a failed call, and returns the error for Write. sent is the
// number of records in that call. If a record may be the cause, the next call has half as many, and
// follows without a pause. Repeated halving delivers the records before a refused one, and gets below
// a size limit of the service (413). suspect is true if a call with a single record has timed out
// while the service was not busy with other timed-out calls, so that the record is the likely cause.
func (w *serviceWriter) failed(cause *service.Error, sent int, suspect bool) error {
	stats := &w.to.stats
	stats.Retried()
	w.successes = 0
	e := &destination.Error{Cause: cause, RetryAfter: cause.RetryAfter}
	switch {
	case cause.Kind != service.Failed: // the service is unavailable or misconfigured
		stats.SetUnavailable(cause)
		if cause.TimedOut || cause.Status == http.StatusServiceUnavailable { // one record can make the whole call wait
			w.limit = (sent + 1) / 2
		}
	case sent > 1:
		w.limit, e.AtOnce = sent/2, true
	case cause.TimedOut && !suspect: // other records time out too
		stats.SetUnavailable(cause)
		w.limit = 1
	default: // the service refuses this single record
		stats.SetAvailable()
		w.limit, e.Refused = 1, true
	}
	return e
}
