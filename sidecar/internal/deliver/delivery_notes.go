package deliver

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
)

// deliveryNotes remembers in the checkpoint store which topics the job has begun to deliver. It
// implements destination.Deliveries, which explains why a destination needs to know that.
//
// Only the existence of a note counts, not its text. So the kind "deliveries" and the result of
// deliveryKey must never change, or the stored notes would not be found.
type deliveryNotes struct{ notes checkpoint.Notes }

func newDeliveryNotes(c *checkpoint.Catalog) deliveryNotes {
	return deliveryNotes{c.Notes("deliveries")}
}

func deliveryKey(p record.Position) string { return fmt.Sprintf("%s %x", p.Topic, p.TopicID[:]) }

// Has implements destination.Deliveries.
func (d deliveryNotes) Has(ctx context.Context, p record.Position) (bool, error) {
	text, err := d.notes.Get(ctx, deliveryKey(p))
	return text != "", err
}

// Add implements destination.Deliveries.
func (d deliveryNotes) Add(ctx context.Context, p record.Position) error {
	return d.notes.Create(ctx, deliveryKey(p), deliveryKey(p))
}
