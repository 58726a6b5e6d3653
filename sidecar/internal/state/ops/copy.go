package ops

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
)

// CopySavepoint copies a savepoint to the checkpoint store of s.
func CopySavepoint(ctx context.Context, s *settings.Settings, saved *checkpoint.Saved) error {
	catalog, err := storeio.Open(ctx, s)
	if err != nil {
		return err
	}
	defer catalog.Close()

	scratch, err := statedir.NewScratch(s)
	if err != nil {
		return err
	}
	err = saved.CopyTo(ctx, catalog, scratch.Dir())
	return errors.Join(err, scratch.Close())
}
