package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/sidecar/internal/stored"
	"github.com/weirstream/weir/topology"
)

// copyInFlight copies the in-flight files of a savepoint to the run of the attempt, where workers
// find them like those of a checkpoint.
func (a *attempt) copyInFlight(ctx context.Context, s stored.Savepoint) ([]record.InFlight, error) {
	copies := slices.Clone(s.InFlight)
	for i := range copies {
		h := &copies[i]
		content, err := s.Content(ctx, h.Blob)
		if err == nil {
			h.Blob, err = a.Catalog.Put(ctx, fmt.Sprintf("%s/in-flight-restored-%d", a.point.Run, h.Subtask), content)
		}
		if err != nil {
			return nil, fmt.Errorf("copying the in-flight records of %s: %w", s, err)
		}
	}
	return copies, nil
}

// detachStaleInFlight renames each destination whose in-flight records the pipeline would misread. The
// plan then has no place for those records, here and in the workers.
func (a *attempt) detachStaleInFlight(from stored.State, list []record.InFlight) error {
	before, err := topology.ParseBlueprint(from.Blueprint())
	if err != nil {
		return err
	}
	stale := map[string]bool{}
	for _, h := range list {
		for _, c := range h.Channels {
			for i, name := range c.Into {
				if _, checked := stale[name]; !checked {
					d, ok := a.plan.Destination(name)
					stale[name] = ok && a.plan.MisreadsInFlight(before, d)
				}
				if stale[name] {
					c.Into[i] = "the former " + name
				}
			}
		}
	}
	return nil
}

// inFlightFits checks what was in flight against the plan. Records that have no place there any more are left behind where that is
// accepted.
func (a *attempt) inFlightFits(from stored.State, list []record.InFlight) error {
	if err := a.detachStaleInFlight(from, list); err != nil {
		return err
	}
	e := &failure.InFlightError{}
	for _, h := range list {
		for _, name := range h.Sources {
			if plans.SourceIndex(a.plan, name) < 0 {
				e.Gone = append(e.Gone, "source "+name)
			}
		}
		for _, c := range h.Channels {
			for _, name := range c.Into {
				if _, ok := a.plan.Destination(name); !ok {
					e.Records += c.Records
					e.Gone = append(e.Gone, name)
				}
			}
		}
	}
	if len(e.Gone) == 0 {
		return nil
	}
	slices.Sort(e.Gone)
	e.Gone = slices.Compact(e.Gone)
	if !settings.AcceptsLoss(a.Settings, failure.InFlight) {
		return e
	}
	a.Settings.Logger.Warn("dropping in-flight records because of --accept-loss", "gone", e.Gone, "checkpoint", a.point.Base.Checkpoint)
	return nil
}
