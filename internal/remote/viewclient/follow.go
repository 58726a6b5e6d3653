package viewclient

import (
	"context"
	"crypto/tls"
	"errors"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
)

// The pause before a new connection doubles from minPause to maxPause.
const minPause, maxPause = 100 * time.Millisecond, 5 * time.Second

// Change is the new row of a key.
type Change[R any] struct {
	// Key has a value for each key column. A number is a json.Number.
	Key []any
	// Row is nil if the row was deleted, or does not match the filter any more.
	Row *R
}

// Update brings a copy of a view to a checkpoint.
type Update[R any] struct {
	AsOf
	// Reset is true if the copy must be emptied first. Changes then has all rows.
	Reset bool
	// Changes must be applied in order.
	Changes []Change[R]
	// Resume lets another call of Follow continue after this update.
	Resume string
}

// Follow yields the matching rows, and then their changes. resume is empty, or the Resume of an
// update. After a temporary error, Follow reconnects without missing a change. It ends by yielding
// an error once ctx ends, or if connecting again cannot help.
func (v *View[R]) Follow(ctx context.Context, where Where, resume string) iter.Seq2[Update[R], error] {
	return func(yield func(Update[R], error) bool) {
		query, err := where.parameters()
		if err == nil {
			f := follower[R]{view: v, query: query, resume: resume, pause: minPause, yield: yield}
			err = f.run(ctx)
		}
		if err != nil {
			yield(Update[R]{}, err)
		}
	}
}

// follower is one iteration of Follow. Its methods return nil once yield has returned false.
type follower[R any] struct {
	view   *View[R]
	query  url.Values
	resume string
	pause  time.Duration
	yield  func(Update[R], error) bool
}

// run connects again after each temporary error, with a growing pause. It returns any other error.
func (f *follower[R]) run(ctx context.Context) error {
	for {
		err := f.connect(ctx)
		if !isTemporary(err) {
			return err
		}
		if ctx.Err() == nil {
			f.view.logger.Warn("cannot follow the view; trying again", "view", f.view.name, "error", err)
		}
		if err := sleep.For(ctx, f.pause); err != nil {
			return err
		}
		f.pause = min(2*f.pause, maxPause)
	}
}

// isTemporary reports whether a repeat of the request may succeed. That holds for status 429, for
// the statuses from 502 on, and for a failed connection, unless the server's certificate was
// rejected.
func isTemporary(err error) bool {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Status >= http.StatusBadGateway || refusal.Status == http.StatusTooManyRequests
	}
	return errors.As(err, new(connectionError)) && !errors.As(err, new(*tls.CertificateVerificationError))
}

// connect opens one stream, and yields its updates until it fails or the caller stops. The stream
// continues after the last update that was yielded.
func (f *follower[R]) connect(ctx context.Context) error {
	if f.resume != "" {
		f.query.Set("resume", f.resume)
	}
	f.view.latest.require(f.query, 0)
	s, err := f.view.client.openStream(ctx, request{view: f.view.name, query: f.query})
	if err != nil {
		return err
	}
	defer s.close()

	for {
		update, err := f.view.readUpdate(s)
		if isTemporary(err) && ctx.Err() == nil {
			// An instance ends its streams when it falls behind the job, so try another one next.
			f.view.client.leave(s.instance)
		}
		if err != nil || !f.yield(update, nil) {
			return err
		}
		f.resume, f.pause = update.Resume, minPause
	}
}

// readUpdate collects the events up to the next checkpoint.
func (v *View[R]) readUpdate(s *stream) (u Update[R], _ error) {
	for size := 0; size <= maxBytes; {
		e, err := readEvent(s.lines)
		switch e.name {
		case resetEvent:
			u, size = Update[R]{Reset: true}, 0
		case changesEvent:
			size += len(e.data)
			u.Changes, err = v.appendChanges(u.Changes, e)
		case checkpointEvent:
			return v.completed(u, e)
		}
		if err != nil {
			return u, err
		}
	}
	return u, errTooLarge
}

func (v *View[R]) appendChanges(changes []Change[R], e event) ([]Change[R], error) {
	added, err := e.changes()
	if err != nil {
		return nil, err
	}
	for _, c := range added {
		row, err := v.row(c.Row)
		if err != nil {
			return nil, err
		}
		changes = append(changes, Change[R]{c.Key, row})
	}
	return changes, nil
}

// completed ends the update u with its checkpoint event. The ID of that event is the position from
// which a later stream resumes.
func (v *View[R]) completed(u Update[R], checkpoint event) (Update[R], error) {
	var s stamp
	if err := checkpoint.decode(&s); err != nil {
		return u, err
	}
	v.latest.note(s)
	return Update[R]{s.asOf(), u.Reset, u.Changes, checkpoint.id}, nil
}
