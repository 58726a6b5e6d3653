package restore

import (
	"context"
	"maps"

	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
)

// noteStarts warns of each source whose changed start has no effect, and notes the current starts.
// The job does not need that note, so an error only leaves the work to the next attempt.
func (a *attempt) noteStarts(ctx context.Context) {
	if a.startsNoted {
		return
	}
	ctx, cancel := context.WithTimeoutCause(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()

	if err := a.replaceStarts(ctx); err != nil {
		a.Settings.Logger.Warn("cannot note the starts of the sources in the checkpoint store", "error", err)
		return
	}
	a.startsNoted = true
}

func (a *attempt) replaceStarts(ctx context.Context) error {
	before, err := inputs.ReadStarts(ctx, a.Catalog)
	if err != nil {
		return err
	}
	for _, c := range before.Ignored(a.Settings.Graph, staying(a.point.Base.Positions, a.moves)) {
		a.Status.Warn(c.Reason)
	}

	now := inputs.StartsOf(a.Settings.Graph)
	if maps.Equal(before, now) {
		return nil
	}
	return now.Write(ctx, a.Catalog)
}
