package stored

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/statestore"
)

var errHasEntries = errors.New("the step has entries")

// WithoutDrainedQueues returns c without the state of each removed stage Order that has no entries.
// Holds cannot tell that, because the files of a queue also have its deleted records.
func (c Checkpoint) WithoutDrainedQueues(ctx context.Context, s *settings.Settings, walk Walker) Checkpoint {
	now, drained := Continuing(s, c).Graph.Blueprint(), map[string]bool{}
	for _, h := range c.States {
		_, checked := drained[h.Operator]
		if checked || !strings.HasSuffix(h.Operator, stepname.Order) || now.Operator(h.Operator) != nil {
			continue
		}

		err := checkEmpty(ctx, s, walk, h.Operator)
		drained[h.Operator] = err == nil
		if err != nil && !errors.Is(err, errHasEntries) {
			cmp.Or(s.Logger, slog.Default()).Warn("could not read a removed step, so it counts as having records",
				"operator", h.Operator, "from", c.String(), "error", err)
		}
	}

	m := *c.Manifest
	m.States = slices.DeleteFunc(slices.Clone(m.States), func(h record.StateHandle) bool { return drained[h.Operator] })
	return Checkpoint{&m}
}

// checkEmpty returns errHasEntries if a step has any.
func checkEmpty(ctx context.Context, s *settings.Settings, walk Walker, step string) error {
	scratch, err := statedir.NewScratch(s)
	if err != nil {
		return err
	}
	err = walk(ctx, step, scratch.Path("in"), func(statestore.Entry) error { return errHasEntries })
	return errors.Join(err, scratch.Close())
}
