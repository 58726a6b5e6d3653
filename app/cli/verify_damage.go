package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/remote/store/absence"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/sidecar"
)

// A replay skips the same records as the job did, and drops the same late ones. Equal rows therefore
// prove nothing for an output with known damage, and weir verify does not call it right. Nor does
// --allow-unchecked let it pass.

// noteDamage marks the outputs that the job's unacknowledged damage affects.
func (c *verifyCommand) noteDamage(ctx context.Context, outputs []verification.Output) error {
	known, err := c.knownDamage(ctx)
	if err != nil && !c.tablesOnly && !c.lacksState { // the tables alone can be verified without the checkpoint store
		return fmt.Errorf("reading the damage that the job knows of: %w", err)
	}

	for i := range outputs {
		o := &outputs[i]
		for _, e := range known {
			isLate := e.Kind == damage.Late
			isAffected := len(e.Topics) == 0 || slices.Contains(e.Topics, cmp.Or(o.Topic, o.Name))
			if !isAffected || isLate && slices.Contains(c.options.Accepted, "late") {
				continue
			}
			c.damaged = append(c.damaged, o.Label())
			if !isLate || !c.noteLate(o) {
				o.Skip("the job knows of damage: %s; weir status shows how to repair or acknowledge it", e.Text)
			}
		}
	}
	return nil
}

// noteUnrepaired marks the outputs in which an earlier run has found wrong rows that this run, whose
// outcome is given, could not check.
func (c *verifyCommand) noteUnrepaired(o *verification.Outcome) {
	for _, label := range o.Differing {
		if slices.Contains(o.Unchecked, label) && !slices.Contains(o.InDoubt, label) {
			c.damaged = append(c.damaged, label)
		}
	}
}

// knownDamage returns the entries of the last checkpoint that nobody has acknowledged.
func (c *verifyCommand) knownDamage(ctx context.Context) (damage.List, error) {
	catalog, err := openCatalogFor(c.conf, false)
	if err != nil {
		return nil, unlessAbsent(err)
	}
	defer catalog.Close()

	last, err := sidecar.LastCommitted(ctx, c.job.Settings, catalog)
	if err != nil {
		return nil, unlessAbsent(err)
	}

	// A job that is stopped has not taken over its acknowledgements.
	known := last.Damage
	for _, e := range last.Damage {
		note, noteErr := catalog.Notes(damage.Acknowledgements).Get(ctx, e.ID)
		counted, countErr := catalog.Notes(damage.AcknowledgedCounts).Get(ctx, e.ID)
		if err := cmp.Or(noteErr, countErr); err != nil {
			return nil, err
		}
		count, err := strconv.ParseInt(counted, 10, 64)
		if err != nil { // only late records have that note
			count = e.Late.Count
		}
		if note != "" {
			known = known.Acknowledge(e.ID, count)
		}
	}
	return known, nil
}

// unlessAbsent returns err, or nil if it only says that the job has no checkpoint.
func unlessAbsent(err error) error {
	if absence.OfStore(err) || absence.OfCheckpoint(err) {
		return nil
	}
	return err
}
