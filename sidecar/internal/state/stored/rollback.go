package stored

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// RollbackSavepoint returns the savepoint that a coordinator with the settings s restores because
// of a rollback request. It returns nil if the coordinator continues from last, the last committed
// checkpoint. It warns of a request that is unreadable, has expired, or is for another release.
func RollbackSavepoint(
	ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, last *checkpoint.Manifest,
) (*checkpoint.Saved, error) {
	r, err := catalog.Rollback(ctx)
	if errors.Is(err, checkpoint.ErrUnreadable) {
		s.Logger.Warn("ignoring the rollback request; weir rollback --cancel removes it", "error", err)
		return nil, nil
	}
	// A request is spent once the job has restored a savepoint since the request was made.
	if err != nil || r == nil || r.Spent(last) {
		return nil, err
	}
	own, err := revision.Of(s)
	if err != nil {
		return nil, err
	}
	log := s.Logger.With("savepoint", r.Savepoint, "for", r.For.String(), "expires", r.Expires)
	switch {
	case !r.Pending(last, time.Now()):
		log.Warn("ignoring an expired rollback request; weir rollback renews it, and weir rollback --cancel removes it")
		return nil, nil
	// The request names the pipeline or the release of Weir that is to carry it out.
	case !r.For.Matches(own, s.Version):
		log.Warn("a rollback request waits for another release; weir rollback --cancel removes it")
		return nil, nil
	}
	saved, err := ExactSavepoint(ctx, catalog, r.Savepoint, r.Digest)
	if err != nil {
		return nil, fmt.Errorf("a rollback is requested, which weir rollback --cancel withdraws: %w", err)
	}
	return saved, nil
}

// ExactSavepoint reads a savepoint of the job. It fails with a *failure.SavepointError if the
// savepoint was deleted, or if another one has taken its name.
func ExactSavepoint(ctx context.Context, catalog *checkpoint.Catalog, name, digest string) (*checkpoint.Saved, error) {
	saved, err := FindSavepoint(ctx, catalog, name)
	if err == nil && saved.Digest != digest {
		return nil, &failure.SavepointError{
			Savepoint: name, Cause: errors.New("it was deleted, and another savepoint has its name"),
		}
	}
	return saved, err
}

// MergeCursors returns own, the cursors of the job's last checkpoint, and the saved cursors of the
// other topics. A restore does not rewind the sink's topic, so the job's own cursors stay true.
func MergeCursors(own, saved []record.Position) []record.Position {
	all := slices.Clone(own)
	for _, c := range saved {
		if !slices.ContainsFunc(own, func(o record.Position) bool { return o.Topic == c.Topic }) {
			all = append(all, c)
		}
	}
	return all
}
