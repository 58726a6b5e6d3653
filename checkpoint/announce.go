package checkpoint

import (
	"context"
)

// Announce writes a marker for a run. The other instances must find it, which proves that they
// share the store and do not just have a local directory of the same name. Withdraw removes the
// marker. A leftover marker is collected with the run's other orphaned files.
func (c *Catalog) Announce(ctx context.Context, run string) error {
	_, err := c.store.Create(ctx, c.announcement(run), []byte(run))
	return err
}

// Announced reports whether a run is announced in this store.
func (c *Catalog) Announced(ctx context.Context, run string) (bool, error) {
	return exists(ctx, c.store, c.announcement(run))
}

// Withdraw removes the marker that Announce wrote.
func (c *Catalog) Withdraw(ctx context.Context, run string) error {
	return c.store.Remove(ctx, c.announcement(run))
}

func (c *Catalog) announcement(run string) string { return c.shared() + "/" + run + "/announced" }
