package destination

import (
	"context"

	"github.com/weirstream/weir/record"
)

// Retirer is a Destination that can delete the cursors which it has stored for a topic, and keep the
// delivered records. Its methods use only the topic's name and ID from the position. The ID makes
// them leave alone the cursors of a topic of that name in another Kafka cluster.
type Retirer interface {
	Destination
	// Cursors describes the cursors that are stored for a topic. It creates nothing.
	Cursors(ctx context.Context, topic record.Position) (Cursors, error)
	// RemoveCursors deletes the cursors that are stored for a topic.
	RemoveCursors(ctx context.Context, topic record.Position) error
}

// Cursors are those that a destination has stored for one topic.
type Cursors struct {
	// Place tells where the cursors are stored, for messages.
	Place string
	Count int
	// Denied tells why the destination's user may not remove the cursors, or is nil.
	Denied error
}
