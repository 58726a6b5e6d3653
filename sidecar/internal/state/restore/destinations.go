package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// destinationNotes is the kind of the notes that name the topics with a destination.
const destinationNotes = "destinations"

// noteDestinations warns of each topic that has lost its destination since the last attempt, and
// notes the current ones. A job without destinations makes no request.
func (a *attempt) noteDestinations(ctx context.Context) error {
	now := stored.DestinationTopics(a.Settings.Graph)
	if len(now) == 0 {
		return nil
	}
	ctx, cancel := progress.WithTimeout(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	notes := a.Catalog.Notes(destinationNotes)
	before, err := notes.Texts(ctx)
	for _, topic := range now {
		if err != nil || slices.Contains(before, topic) {
			continue
		}
		if err = a.warnOfEarlierResults(ctx, topic); err == nil {
			err = notes.Create(ctx, topic, topic)
		}
	}
	for _, topic := range before {
		if err == nil && !slices.Contains(now, topic) {
			a.Status.Warn(stored.AbandonedTopic(topic).Reason)
			err = notes.Remove(ctx, topic)
		}
	}
	if err != nil {
		return fmt.Errorf("note the topics of the destinations: %w", err)
	}
	return a.noteLayouts(ctx)
}
