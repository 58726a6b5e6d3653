package service

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/httpapi"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/internal/report/redact"
)

// apiDestination sends records to an existing API.
type apiDestination struct {
	*Delivery
	topic    string
	client   *httpapi.Client
	stats    service.Stats
	throttle *service.Throttle
}

func newAPIDestination(to *Delivery, env destination.Env) *apiDestination {
	a := to.API
	d := &apiDestination{Delivery: to, topic: env.Topic, client: httpapi.NewClient(a.API, a.requests)}
	if slices.Contains(a.fromRow, partURL) {
		// After a timeout, an adaptive throttle admits one request at a time. A server that never answers
		// would hold that turn, and stall the partitions that wait for other servers.
		d.throttle = service.NewFixedThrottle(a.requests)
	} else {
		// The size of a request is fixed, so the throttle counts each as one event.
		d.throttle = service.NewThrottle(a.Endpoint.Timeout, a.requests, 1)
	}
	return d
}

// Writer implements destination.Destination.
func (d *apiDestination) Writer(partition int32) destination.Writer {
	if d.API.isSingle {
		return &singleWriter{to: d, partition: partition, rows: d.API.newReader(), acknowledged: map[recordID]bool{}}
	}
	return &batchWriter{to: d, partition: partition, rows: d.API.newReader(), turns: newTurns(d.throttle)}
}

// Calls returns the counters of the requests, as serviceDestination.Calls does.
func (d *apiDestination) Calls() *service.Stats { return &d.stats }

// Close implements destination.Destination.
func (d *apiDestination) Close() { d.client.Close() }

// attempt sends a request with count records, and ends the turn that caller has begun.
func (d *apiDestination) attempt(calls context.Context, caller *service.Caller, r *httpapi.Request, count int) error {
	begin := time.Now()
	_, failure := d.client.Do(calls, r)
	took := time.Since(begin)
	if failure != nil && calls.Err() != nil {
		caller.Cancel()
		return calls.Err()
	}
	d.stats.Called(count, took, failure)
	if failure == nil {
		caller.End(1, took, nil)
		d.stats.SetAvailable()
		return nil
	}

	caller.End(1, took, failure)
	d.stats.Retried()
	isRefused := failure.Kind == service.Failed
	if isRefused || failure.Status == http.StatusNotFound {
		failure.Cause = fmt.Errorf("%w; %s", failure.Cause, d.remedy(count))
	}
	if isRefused {
		d.stats.SetAvailable()
	} else {
		d.stats.SetUnavailable(failure)
	}
	return &destination.Error{Cause: failure, Refused: isRefused, RetryAfter: failure.RetryAfter}
}

// remedy tells how to get past a refused request with count records. An ignored status skips a whole
// request, so that remedy is safe only if no later request can have several records either.
func (d *apiDestination) remedy(count int) string {
	const shrink = "set 'http.sink.request.batch.size' = '1' (batch in a pipeline file)"
	switch {
	case d.API.isSingle || d.Batch == 1:
		return "make the API accept the row, or to go on without it, " +
			"list the status in 'http.sink.ignored-response-codes' (api.ignored_codes in a pipeline file)"
	case count == 1:
		return "make the API accept the row, or to skip only such rows, first " + shrink
	}
	return fmt.Sprintf("the request has %d rows, of which any may be the cause; to find it, %s", count, shrink)
}

// refusal returns the error for a record that cannot become a request.
func refusal(cause error) error { return &destination.Error{Cause: redact.Wrap(cause), Refused: true} }
