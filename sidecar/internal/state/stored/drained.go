package stored

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
)

// Some steps hold waiting records in a queue, and an edit that removes such a step would lose them.
// The manifest cannot tell whether the queue has any, because its files also contain records that
// were deleted since. This file reads the queue, so that removing an empty one needs no
// --drop-state. Likewise, an aggregate that is added while no window is open needs no consent.

var errHasEntries = errors.New("the step has entries")

// Compare returns what happens to each operator, as Transitions does, but does not count an empty
// queue as a loss, and may end a star join that drops most rows (stars.go). It also returns c without
// the files of those empty queues.
func (c Checkpoint) Compare(
	ctx context.Context, s *settings.Settings, walk Walker,
) (Checkpoint, []topology.Transition, error) {
	sample := c.sampleStars(ctx, s, walk)
	list, err := transitions(s, c, false, sample)
	drained := map[string]bool{}
	for i := range list {
		t := &list[i]
		if (topology.LosesQueue(t) || t.MixesPeriods()) && (Entries{State: c, Walk: walk}).isEmpty(ctx, s, t.From) {
			drained[t.From] = true
		}
	}
	if len(drained) == 0 {
		return c, list, err
	}

	m := *c.Manifest
	m.States = slices.DeleteFunc(slices.Clone(m.States), func(h record.StateHandle) bool { return drained[h.Operator] })
	list, err = transitions(s, Checkpoint{&m}, false, sample)
	return Checkpoint{&m}, list, err
}

// isEmpty reports whether a stored step certainly has no entries. It stops reading at the first
// one.
func (e Entries) isEmpty(ctx context.Context, s *settings.Settings, step string) bool {
	err := e.scan(ctx, s, step, func(statestore.Entry) error { return errHasEntries })
	if err != nil && !errors.Is(err, errHasEntries) {
		cmp.Or(s.Logger, slog.Default()).Warn("could not read a removed step, so it counts as having records",
			"operator", step, "from", e.String(), "error", err)
	}
	return err == nil
}
