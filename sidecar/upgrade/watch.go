package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// This file reads the job's status from its instances, and waits until a roll is complete.

// pollInterval is the time between two status requests to an address.
const pollInterval = 200 * time.Millisecond

// members returns the instances of a job, the coordinator first. It returns none if the instance
// that reported s does not know which pipeline the job runs.
func members(s *jobstatus.Status) []jobstatus.Member {
	// Peers is set in a cluster, whose status lists the members. A single instance is its own only
	// member, but not while it is starting and has no revision yet: s.Members is empty then.
	if s.Peers != nil || s.State == jobstatus.Starting && s.Revision == "" {
		return s.Members
	}
	return []jobstatus.Member{{Instance: s.Instance, Revision: s.Revision, Version: s.Version}}
}

// status asks all addresses, and returns the answer about the newest attempt. It fails if no address
// answers, or with the *RefusedError of an instance whose release is too old.
func (j *Job) status(ctx context.Context) (*jobstatus.Status, error) {
	if len(j.Addresses) == 0 {
		return nil, errors.New("no address of the job is known")
	}
	answers, errs := make([]jobstatus.Status, len(j.Addresses)), make([]error, len(j.Addresses))
	var asking sync.WaitGroup
	for i, fetch := range j.Addresses {
		asking.Go(func() { answers[i], errs[i] = fetch(ctx) })
	}
	asking.Wait()
	var best *jobstatus.Status
	for i := range answers {
		if isRefusal(errs[i]) {
			return nil, errs[i]
		}
		s := &answers[i]
		if errs[i] == nil && (best == nil || knowsMore(s, best)) {
			best = s
		}
	}
	if best == nil {
		return nil, errors.Join(errs...)
	}
	return best, nil
}

func isRefusal(err error) bool { return errors.As(err, new(*RefusedError)) }

// checkRelease refuses a job that runs too old a release of Weir. A job that does not answer passes.
func (j *Job) checkRelease(ctx context.Context) error {
	if _, err := j.status(ctx); isRefusal(err) {
		return err
	}
	return nil
}

// knowsMore reports whether a is a more current picture of the job than b. The later attempt wins.
// Within one attempt, a wins if b knows no members, or if a is from the coordinator.
func knowsMore(a, b *jobstatus.Status) bool {
	if a.Attempt != b.Attempt {
		return a.Attempt > b.Attempt
	}
	return len(members(b)) == 0 || a.Peers != nil && a.Peers.Coordinates
}

// coordinatorWait bounds the wait for a job that answers and has no coordinator.
const coordinatorWait = 30 * time.Second

// running returns the instances of the job, the coordinator first. It waits up to coordinatorWait
// if the job answers without knowing them, as during an election.
func (j *Job) running(ctx context.Context) ([]jobstatus.Member, error) {
	for began := time.Now(); ; {
		s, err := j.status(ctx)
		if err != nil {
			return nil, err
		}
		if all := members(s); len(all) > 0 {
			return all, nil
		}
		if time.Since(began) > coordinatorWait {
			return nil, fmt.Errorf("the job's revision is not known after %v: %s", coordinatorWait, stateOf(s))
		}
		if err := sleep.For(ctx, pollInterval); err != nil {
			return nil, err
		}
	}
}

// stateOf says why an instance cannot show a running job.
func stateOf(s *jobstatus.Status) string {
	if s.State == jobstatus.Running {
		return fmt.Sprintf("instance %s has no status from a coordinator", s.Instance)
	}
	return strings.TrimSuffix(fmt.Sprintf("instance %s is %s: %s", s.Instance, s.State, s.Reason), ": ")
}

// goal is the end of a roll.
type goal struct {
	release   checkpoint.Release
	instances int
}

// has reports whether the instance m runs g.release.
func (g goal) has(m jobstatus.Member) bool { return g.release.Matches(m.Revision, m.Version) }

// missing describes how far the roll is. It returns "" if the roll is complete.
func (g goal) missing(s *jobstatus.Status) string {
	all := members(s)
	if len(all) == 0 {
		return stateOf(s)
	}
	var others []string
	for _, m := range all {
		if !g.has(m) {
			others = append(others, m.Instance)
		}
	}
	slices.Sort(others)
	count := fmt.Sprintf("%d of %d instances have %s", len(all)-len(others), max(len(all), g.instances), g.release)
	unable := slices.IndexFunc(all, func(m jobstatus.Member) bool { return m.Unable && g.has(m) })
	switch c := s.Checkpoints.Committed; {
	case unable >= 0:
		return fmt.Sprintf("%s; %s cannot run it: %s", count, all[unable].Instance, all[unable].LeftOut)
	case len(others) > 0 && s.Revision != g.release.Revision:
		return fmt.Sprintf("%s; the job runs %s; waiting for %s",
			count, checkpoint.Release{Revision: s.Revision}, strings.Join(others, ", "))
	case len(others) > 0:
		return fmt.Sprintf("%s; waiting for %s", count, strings.Join(others, ", "))
	case len(all) < g.instances:
		return count + "; waiting for the others to connect"
	case s.State != jobstatus.Running:
		return count + "; " + stateOf(s)
	// The roll is complete only when the current attempt has committed a checkpoint of its own.
	case c == nil || c.Restored:
		return count + "; waiting for a checkpoint"
	}
	return ""
}

// Progress receives a line of text whenever the state of a roll changes.
type Progress func(string)

// await polls until the roll has reached the goal g, and returns the ID of the last committed
// checkpoint. The parameter named also is a further condition: it describes what is still missing,
// or returns "". Addresses that do not answer are no error, because a roll restarts every instance.
func (j *Job) await(
	ctx context.Context, g goal, also func(context.Context) (missing string, err error), progress Progress,
) (int64, error) {
	for last := "no status yet"; ; {
		var missing string
		s, err := j.status(ctx)
		if isRefusal(err) {
			return 0, fmt.Errorf("the roll cannot be watched any further: %w", err)
		}
		if err != nil {
			missing, _, _ = strings.Cut(err.Error(), "\n")
		} else {
			missing = g.missing(s)
			if missing == "" {
				missing, err = also(ctx)
				if err != nil || missing == "" {
					return s.Checkpoints.Committed.ID, err
				}
			}
		}
		if missing != last && ctx.Err() == nil {
			progress(missing)
			last = missing
		}
		if sleep.For(ctx, pollInterval) != nil {
			return 0, fmt.Errorf("%w: %s", context.Cause(ctx), last)
		}
	}
}
