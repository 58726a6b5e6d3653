package checkpoint

import (
	"context"
	"slices"
	"strings"
)

// LastReplay returns the latest of the records that RecordReplay has stored, or nil.
func (c *Catalog) LastReplay(ctx context.Context) (*Replay, error) {
	folder := c.job + "/rollbacks"
	names, err := c.store.List(ctx, folder)
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, folder+"/replay-") })
	if err != nil || len(names) == 0 {
		return nil, err
	}
	return readOptional[Replay](ctx, c, slices.Max(names))
}
