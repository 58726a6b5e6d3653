package checkpoint

import (
	"context"
	"slices"
	"strings"
)

// LastReplay returns how far the job had read at its latest rollback or rebuild, or nil if it has
// had none. That is the Replay with the highest checkpoint number among those that RecordReplay has
// stored.
func (c *Catalog) LastReplay(ctx context.Context) (*Replay, error) {
	folder := c.job + "/rollbacks"
	names, err := c.store.List(ctx, folder)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, folder+"/replay-") })
	if err != nil || len(names) == 0 {
		return nil, err
	}
	return readOptional[Replay](ctx, c, slices.Max(names))
}
