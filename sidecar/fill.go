package sidecar

import (
	"context"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/sidecar/internal/topics/filling"
)

// fillTopics writes the rows of the sources with fill, unless an earlier attempt has. A shutdown
// interrupts it.
func (s *supervisor) fillTopics(ctx context.Context) error {
	if s.filled {
		return nil
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-s.shutdown:
			cancel()
		case <-ctx.Done():
		}
	}()

	err := filling.Run(ctx, s.settings, func(what string) { s.status.SetState(admin.Recovering, what) })
	s.filled = err == nil
	return err
}
