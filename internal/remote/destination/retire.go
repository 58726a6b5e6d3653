package destination

import (
	"context"

	"github.com/weirstream/weir/record"
)

// Retirer is a Destination whose cursors can be removed without its records. Its methods take the name
// and the ID of a topic, so that they leave the cursors of other Kafka clusters alone.
type Retirer interface {
	Destination
	// Cursors describes the cursors in a topic. It creates nothing.
	Cursors(ctx context.Context, topic record.Position) (Cursors, error)
	// RemoveCursors deletes them.
	RemoveCursors(ctx context.Context, topic record.Position) error
}

// Cursors are those that a destination has stored for one topic.
type Cursors struct {
	// Place names them for people.
	Place string
	Count int
	// Denied tells why this user may not remove them, or is nil.
	Denied error
}
