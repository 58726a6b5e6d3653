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

var errHasEntries = errors.New("the step has entries")

// Compare is Transitions, but reads each queue that would be lost, because the files of an empty queue
// still have its deleted records. It also returns c without those files.
func (c Checkpoint) Compare(
	ctx context.Context, s *settings.Settings, walk Walker,
) (Checkpoint, []topology.Transition, error) {
	list, err := Transitions(s, c)
	drained := map[string]bool{}
	for i := range list {
		if t := &list[i]; topology.LosesQueue(t) && (Entries{State: c, Walk: walk}).isEmpty(ctx, s, t.From) {
			drained[t.From] = true
		}
	}
	if len(drained) == 0 {
		return c, list, err
	}

	m := *c.Manifest
	m.States = slices.DeleteFunc(slices.Clone(m.States), func(h record.StateHandle) bool { return drained[h.Operator] })
	list, err = Transitions(s, Checkpoint{&m})
	return Checkpoint{&m}, list, err
}

func (e Entries) isEmpty(ctx context.Context, s *settings.Settings, step string) bool {
	err := e.scan(ctx, s, step, func(statestore.Entry) error { return errHasEntries })
	if err != nil && !errors.Is(err, errHasEntries) {
		cmp.Or(s.Logger, slog.Default()).Warn("could not read a removed step, so it counts as having records",
			"operator", step, "from", e.String(), "error", err)
	}
	return err == nil
}
