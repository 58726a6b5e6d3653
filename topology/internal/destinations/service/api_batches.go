package service

import (
	"context"

	"github.com/weirstream/weir/internal/remote/destination"
)

// batchWriter sends the records of one partition in arrays, with one request in flight.
type batchWriter struct {
	to        *apiDestination
	partition int32
	rows      *rowReader
	*turns
	// held has the taken records of a request that the next batch completes.
	held apiRequest
}

// Write implements destination.Writer.
func (w *batchWriter) Write(ctx, calls context.Context, b destination.Batch) (destination.Progress, error) {
	if len(b.Records) > 0 && b.Records[0].Offset <= w.held.last { // the reader has gone back to the cursor
		w.held = apiRequest{}
	}

	// The loop repeats only if the held records form a request by themselves.
	for {
		q, taken, isComplete, err := w.to.nextRequest(w.rows, w.held, b)
		switch {
		case err != nil:
			return destination.Progress{}, refusal(err)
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
func (w *batchWriter) send(ctx, calls context.Context, q *apiRequest) error {
	request, err := w.to.encode(q, w.partition)
	if err != nil {
		return err
	}
	if _, err := w.awaitTurn(ctx); err != nil {
		return err
	}
	return w.to.attempt(calls, w.caller, request, q.count)
}
