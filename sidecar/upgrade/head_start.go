package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/run/ahead"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
)

const (
	// fewOffsets take the job about as long as another round would take the command.
	fewOffsets = 50_000
	// pinLifetime is how long the files of a killed command stay. The command renews its pin after a third of it.
	pinLifetime = 15 * time.Minute
	// pinLook is the time between two checks for a cancellation.
	pinLook = 2 * time.Second
	// The time between two rounds during the roll grows from minRoundGap to maxRoundGap, because the store
	// keeps the files of each.
	minRoundGap, maxRoundGap = 2 * time.Second, 30 * time.Second
)

// headStart is a replay beside the job.
type headStart struct {
	job    *Job
	stored checkpoint.HeadStart
	replay *ahead.Replay
	// reached is the job's checkpoint of the last published round, or nil.
	reached *checkpoint.Manifest
	// requested is true once a request may name the head start.
	requested bool
	// lifetime ends when the rebuild is canceled or closed. It bounds the goroutines in background.
	lifetime   context.Context
	end        context.CancelCauseFunc
	background sync.WaitGroup
}

// reuseHeadStart continues the request of an interrupted command, if that has replayed the same history.
func (r *Rebuild) reuseHeadStart(ctx context.Context, earlier *checkpoint.Rebuild) error {
	if r.InJob != "" || !earlier.Pending(time.Now()) || earlier.Revision != r.Revision {
		return nil
	}
	isPartial := func(request *checkpoint.Rebuild) bool { return slices.Contains(request.Accepted, repair.LostHistory) }
	if earlier.Digest != r.request.Digest || isPartial(earlier) != isPartial(r.request) {
		return nil
	}

	m, err := r.job.Catalog.HeadStart(earlier.ID).Latest(ctx)
	if m != nil {
		r.request.ID, r.request.HeadStart = earlier.ID, true
	}
	return err
}

// ReplayAhead computes the new state beside the job, unless InJob is set. It sets InJob if it finds that only
// the job can replay. The caller must call Close afterwards.
func (r *Rebuild) ReplayAhead(ctx context.Context, progress Progress) error {
	if err := r.CheckConsent(); err != nil || r.InJob != "" || r.request.HeadStart {
		return err
	}
	s, err := r.runnable(ctx)
	if err != nil {
		r.InJob = err.Error()
		return context.Cause(ctx)
	}

	r.head = &headStart{job: r.job, stored: r.job.Catalog.HeadStart(r.request.ID)}
	err = r.head.open(ctx, ahead.Options{Settings: s, Catalog: r.job.Catalog, Request: r.request, Progress: progress})
	if err != nil {
		return err
	}
	progress("replaying the history beside the job")
	err = r.head.catchUp(progress)
	if needsJob, ok := errors.AsType[*ahead.NewTopicError](err); ok {
		r.InJob = needsJob.Error()
		r.Close()
		return nil
	}
	r.request.HeadStart = err == nil
	return replayFailed(err)
}

func replayFailed(err error) error {
	if err != nil {
		err = fmt.Errorf("the job is not changed, because the replay beside it has ended: %w", err)
	}
	return err
}

// open first writes a pin, so that a user who may not change the store learns that before the replay.
func (h *headStart) open(ctx context.Context, o ahead.Options) error {
	h.lifetime, h.end = context.WithCancelCause(ctx)
	if err := h.stored.Pin(ctx, time.Now().Add(pinLifetime)); err != nil {
		return err
	}
	h.background.Go(h.keepPinned)

	last, err := h.job.lastCommitted(ctx)
	if err == nil {
		h.replay, err = ahead.Open(ctx, o, last)
	}
	return err
}

// keepPinned renews the pin, and ends the replay when the pin is gone.
func (h *headStart) keepPinned() {
	for renewed := time.Now(); sleep.For(h.lifetime, pinLook) == nil; {
		switch pinned, err := h.stored.Pinned(h.lifetime); {
		case err != nil: // the pin outlasts a short outage
		case !pinned:
			h.end(errWithdrawn)
		case time.Since(renewed) > pinLifetime/3 && h.stored.Pin(h.lifetime, time.Now().Add(pinLifetime)) == nil:
			renewed = time.Now()
		}
	}
}

var errJobReplays = errors.New("the job has begun a replay, or has lost its transactions")

// catchUp runs rounds until little input is left, or until they no longer get shorter.
func (h *headStart) catchUp(progress Progress) error {
	for before := int64(math.MaxInt64); ; {
		last, err := h.job.lastCommitted(h.lifetime)
		if err != nil {
			return cmp.Or(context.Cause(h.lifetime), err)
		}
		if last.Written == nil || last.Repair.In(checkpoint.Replaying) {
			return errJobReplays
		}

		if h.reached != nil {
			behind := ahead.Distance(h.reached.Positions, last.Positions)
			if behind <= fewOffsets || last.Written.Revision != h.reached.Written.Revision {
				return nil
			}
			if behind > before/4*3 {
				progress(fmt.Sprintf("the replay gets no closer, so the job replays the last %d offsets", behind))
				return nil
			}
			before = behind
		}
		if err := h.round(last, progress); err != nil {
			return cmp.Or(context.Cause(h.lifetime), err)
		}
	}
}

func (h *headStart) round(last *checkpoint.Manifest, progress Progress) error {
	if err := h.replay.CatchUp(h.lifetime, last); err != nil {
		return err
	}
	progress(fmt.Sprintf("replayed %d input offsets; storing the state", h.replay.Offsets))
	if err := h.replay.Publish(h.lifetime); err != nil {
		return err
	}
	h.reached = last
	return nil
}

// handOverHeadStart keeps the head start for as long as the request can begin.
func (r *Rebuild) handOverHeadStart(ctx context.Context) error {
	if !r.request.HeadStart {
		return nil
	}
	head := r.job.Catalog.HeadStart(r.request.ID)
	if pinned, err := head.Pinned(ctx); err != nil || !pinned {
		return cmp.Or(err, errWithdrawn)
	}

	if r.head != nil {
		r.head.requested = true
	}
	return head.Pin(ctx, r.request.Expires.Add(pinLifetime))
}

// KeepAhead continues the replay in the background, until the job takes it over or Close is called. It follows
// ReplayAhead. After an error, the job replays the rest.
func (r *Rebuild) KeepAhead(progress Progress) {
	h := r.head
	if h == nil {
		return
	}

	h.background.Go(func() {
		var err error
		for gap := (backoff.Delay{Min: minRoundGap, Max: maxRoundGap}); err == nil && gap.Sleep(h.lifetime) == nil; {
			err = h.catchUp(progress)
		}
		if h.lifetime.Err() == nil && !errors.Is(err, errJobReplays) {
			progress("the job replays the rest, because the replay beside it has ended: " + err.Error())
		}
	})
}

// Close ends the replay in this process. Without a request, the job then removes the files from its store.
func (r *Rebuild) Close() {
	h := r.head
	if h == nil {
		return
	}

	r.head = nil
	h.end(nil)
	h.background.Wait()
	if h.replay != nil {
		h.replay.Close()
	}
	if !h.requested {
		ctx, cancel := context.WithTimeout(context.Background(), storeio.CleanupTimeout)
		defer cancel()
		_ = h.stored.Release(ctx) // the pin also expires
	}
}
