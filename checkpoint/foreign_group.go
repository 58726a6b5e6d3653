package checkpoint

import (
	"context"

	"github.com/weirstream/weir/internal/formats/digest"
)

// NoteForeignGroup records that another application uses a consumer group in which the job was
// going to publish its offsets. The record is never collected.
func (c *Catalog) NoteForeignGroup(ctx context.Context, group string) error {
	_, err := c.store.Create(ctx, c.foreignGroupFile(group), []byte(group+"\n"))
	return err
}

// IsForeignGroup reports whether NoteForeignGroup was called for a consumer group.
func (c *Catalog) IsForeignGroup(ctx context.Context, group string) (bool, error) {
	return exists(ctx, c.store, c.foreignGroupFile(group))
}

// foreignGroupFile returns the name of the record. Only its existence counts: the content is for
// people. A group ID may contain any character, so the name has its digest.
func (c *Catalog) foreignGroupFile(group string) string {
	return c.job + "/foreign-groups/" + digest.Of([]byte(group))
}
