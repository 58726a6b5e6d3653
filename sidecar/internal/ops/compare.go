package ops

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/inputs"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/sidecar/internal/stored"
	"github.com/weirstream/weir/topology"
)

// Comparison is what a start of the job from a checkpoint or savepoint would make of the operators and their state.
type Comparison struct {
	// Against names the checkpoint or savepoint.
	Against string            `json:"against"`
	Changes []topology.Change `json:"changes"`
	// Refusals are the errors that a start would end with, none where it would go on.
	Refusals []error `json:"-"`
}

// ErrAgainst means that what to compare with is named wrong.
var ErrAgainst = errors.New("expected checkpoint (the last committed one) or savepoint:NAME")

// Compare compares the pipeline with what against names: checkpoint, or savepoint:NAME. Only for the former the brokers are asked.
func Compare(ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog, against string) (*Comparison, error) {
	var (
		from               stored.State
		positions, cursors []record.Position
	)
	name, isSavepoint := strings.CutPrefix(against, "savepoint:")
	switch {
	case isSavepoint && name != "":
		saved, err := stored.FindSavepoint(ctx, catalog, name)
		if err != nil {
			return nil, err
		}
		from, positions, cursors = stored.Savepoint{Saved: saved}, saved.Positions, saved.Cursors
	case against == "checkpoint":
		m, err := LastCommitted(ctx, s, catalog)
		if err != nil {
			return nil, err
		}
		from, positions, cursors = stored.Checkpoint{Manifest: m}, m.Positions, m.Cursors
	default:
		return nil, fmt.Errorf("%q: %w", against, ErrAgainst)
	}
	list, err := stored.Transitions(&s, from)
	if err != nil {
		return nil, err
	}
	list = append(list, stored.CursorTransitions(&s, cursors)...)
	c := &Comparison{Against: from.String()}
	for _, t := range list {
		c.Changes = append(c.Changes, t.Changes...)
	}
	c.Changes = append(c.Changes, s.Graph.KeyFormNotes(list)...)
	for _, refusal := range []error{stored.CheckLoss(&s, from, list), inputs.CheckStoredNames(&s, positions)} {
		if refusal != nil {
			c.Refusals = append(c.Refusals, refusal)
		}
	}
	return c, nil
}
