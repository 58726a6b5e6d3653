package serve

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewhttp"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
)

// A request can demand a minimum checkpoint, or the effect of an input record that its client has
// produced. This file makes the request wait until the view has a version that meets those demands.
// A client that fails over can ask another instance instead, so it is refused early if this one is
// unlikely to catch up.

// await returns the first version that satisfies a request. The caller releases its rows.
func (s *Server) await(q *request) (answer, error) {
	s.start(q.view)
	state := q.view.Acquire()
	a, err := q.accept(state, q.timeout == 0)
	switch failsOver := viewhttp.FailsOver(q.Request); {
	// Return at once if the request is satisfied or may not wait. Do so too if the view is not loaded
	// yet, and the client would rather ask another instance than wait for that.
	case err == nil, q.timeout == 0, failsOver && state.Version == nil:
		return a, err
	// There is a version, but it will not advance soon: the follower has failed, or is loading again.
	case failsOver && (state.Failed || state.Loaded < 1):
		return a, refuse(unavailable, "%v", err)
	}

	weight := s.weightOf(q)
	if !s.waits.TryAcquire(weight) {
		return a, refuse(busy, "%v; %s", err, limitReached(s.maxWaits, "waiting reads"))
	}
	defer s.waits.Release(weight)

	ctx, cancel := context.WithTimeout(q.Context(), q.timeout)
	defer cancel()
	for last := false; err != nil && !last; {
		if state.Version != nil && s.shouldLeave(q, state.Version) {
			return a, refuse(unavailable, "%v", err)
		}
		select {
		case <-state.Outdated:
		case <-time.After(behindPoll):
		case <-ctx.Done():
			last = true
		case <-s.serving.Done():
			return a, refuse(unavailable, "the instance is stopping; ask another one")
		}
		state = q.view.Acquire()
		a, err = q.accept(state, last)
	}
	return a, err
}

// accept returns the answer of an acquired state, or releases the state and tells what it lacks.
// last is true if the request cannot wait any longer.
func (q *request) accept(state follow.State, last bool) (answer, error) {
	name, v := q.view.name(), state.Version
	switch {
	case v != nil:
	case state.Failed:
		return answer{}, refuse(unavailable, "view %s cannot be loaded: %v", name, state.Err)
	case state.Err != nil:
		return answer{}, refuse(loading, "view %s is not ready: %v", name, state.Err)
	default:
		return answer{}, refuse(loading, "view %s is loading, and has read %d%% of its topic", name, int(100*state.Loaded))
	}

	lacks, incomplete := q.compare(v, last)
	if lacks == "" {
		return answer{Version: v, incomplete: incomplete}, nil
	}
	v.Rows.Release()
	if state.Err != nil {
		lacks += ": " + state.Err.Error()
	}
	return answer{}, refuse(timedOut, "view %s is at checkpoint %d, and has not reached %s", name, v.Checkpoint, lacks)
}

// compare checks version v against the demands of the request. lacks names what the request must
// still wait for. If that is empty, incomplete tells why the rows may not be final, or is empty
// too. last is true if the request cannot wait any longer.
//
// The job may have read a record whose results do not exist yet, as during a retry. The request
// then waits for a settled checkpoint, whose results reflect that record. It is answered as
// incomplete instead if its time is up. It also is if the checkpoint has no in-flight records, and
// passedBy names a delay: a reason why even a settled checkpoint may lack the record's effect.
func (q *request) compare(v *follow.Version, last bool) (lacks, incomplete string) {
	for _, f := range q.floors {
		// The number of a checkpoint from another epoch says nothing about this one.
		if v.Checkpoint < f.Checkpoint && (f.Epoch == "" || f.Epoch == v.Epoch) {
			return fmt.Sprint("checkpoint ", f.Checkpoint), ""
		}
	}

	var reasons []string
	if v.Incomplete != "" {
		reasons = append(reasons, v.Incomplete)
	}
	for _, o := range q.offsets {
		read, delay := o.passedBy(v.Positions)
		settled, _ := o.passedBy(v.LastSettledFor(q.view.Schema.View.Topic).Positions)
		switch {
		// Wait if the job has not read the record, or if a settled checkpoint is worth waiting for.
		case !read, !settled && !last && (delay == "" || len(v.InFlight) > 0):
			return o.describe(v.Positions), ""
		case delay != "":
			reasons = append(reasons, delay)
		case !settled:
			reasons = append(reasons, "the job has read the record, but has unfinished work, such as a retry or a backlog")
		}
	}
	slices.Sort(reasons)
	return "", strings.Join(slices.Compact(reasons), "; ")
}
