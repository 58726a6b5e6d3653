package service

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/internal/report/redact"
)

const ignoreAdvice = "list the status in 'http.sink.ignored-response-codes' (api.ignored_codes in a pipeline file)"

// apiDestination sends records to an existing API.
type apiDestination struct {
	*Delivery
	topic    string
	client   *httpapi.Client
	stats    service.Stats
	throttle *service.Throttle
}

func newAPIDestination(to *Delivery, env destination.Env) *apiDestination {
	return &apiDestination{
		Delivery: to, topic: env.Topic, client: httpapi.NewClient(to.API.API, maxCalls),
		// The size of a request is fixed, so the throttle counts each as one event.
		throttle: service.NewThrottle(to.API.Endpoint.Timeout, maxCalls, 1),
	}
}

// Writer implements destination.Destination.
func (d *apiDestination) Writer(partition int32) destination.Writer {
	return &apiWriter{to: d, partition: partition, turns: newTurns(d.throttle)}
}

// Calls returns the counters of the requests, as serviceDestination.Calls does.
func (d *apiDestination) Calls() *service.Stats { return &d.stats }

// Close implements destination.Destination.
func (d *apiDestination) Close() { d.client.Close() }

// apiWriter sends the records of one partition, with one request in flight.
type apiWriter struct {
	to        *apiDestination
	partition int32
	*turns
	// held has the taken records of a request that the next batch completes.
	held apiRequest
}

// Write implements destination.Writer.
func (w *apiWriter) Write(ctx, calls context.Context, b destination.Batch) (destination.Progress, error) {
	if len(b.Records) > 0 && b.Records[0].Offset <= w.held.last { // the reader has gone back to the cursor
		w.held = apiRequest{}
	}

	// The loop repeats only if the held records form a request by themselves.
	for {
		q, taken, isComplete, err := w.to.nextRequest(w.held, b)
		switch {
		case err != nil:
			return destination.Progress{}, &destination.Error{Cause: redact.Wrap(err), Refused: true}
		case q.count == 0:
			return destination.Progress{Cursor: b.Next}, nil
		case !isComplete:
			cursor := b.Next
			w.held, cursor.Offset = q, q.first
			return destination.Progress{Taken: taken, Cursor: cursor}, nil
		}

		if err := w.send(ctx, calls, &q); err != nil {
			return destination.Progress{}, err
		}
		w.held = apiRequest{}
		if taken > 0 || len(b.Records) == 0 {
			return destination.Progress{Taken: taken, Cursor: b.After(taken)}, nil
		}
	}
}

// send makes one attempt. The context ctx limits the wait for the throttle, and calls the request.
func (w *apiWriter) send(ctx, calls context.Context, q *apiRequest) error {
	request, err := w.to.encode(q, w.partition)
	if err != nil {
		return err
	}
	if _, err := w.awaitTurn(ctx); err != nil {
		return err
	}

	stats, begin := &w.to.stats, time.Now()
	_, failure := w.to.client.Do(calls, request)
	took := time.Since(begin)
	if failure != nil && calls.Err() != nil {
		w.caller.Cancel()
		return calls.Err()
	}
	stats.Called(q.count, took, failure)
	if failure == nil {
		w.caller.End(1, took, nil)
		stats.SetAvailable()
		return nil
	}

	w.caller.End(1, took, failure)
	stats.Retried()
	if failure.Status == http.StatusNotFound {
		failure.Cause = fmt.Errorf("%w; to go on without such rows, %s", failure.Cause, ignoreAdvice)
	}
	if failure.Kind != service.Failed {
		stats.SetUnavailable(failure)
		return &destination.Error{Cause: failure, RetryAfter: failure.RetryAfter}
	}
	stats.SetAvailable()
	return &destination.Error{Cause: explainRefusal(failure, q.count), Refused: true, RetryAfter: failure.RetryAfter}
}

// explainRefusal adds the remedies to the failure of a request with count records.
func explainRefusal(failure *service.Error, count int) error {
	if count == 1 {
		return fmt.Errorf("%w; make the API accept the row, or to go on without it, %s", failure, ignoreAdvice)
	}
	return fmt.Errorf("%w; the request has %d rows, of which any may be the cause; to find it, set "+
		"'http.sink.request.batch.size' = '1' (batch in a pipeline file)", failure, count)
}
