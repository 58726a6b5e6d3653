package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// copyInFlight copies the in-flight files of a savepoint to the run of the attempt, where workers
// find them like those of a checkpoint.
func (a *attempt) copyInFlight(ctx context.Context, s stored.Savepoint) ([]record.InFlight, error) {
	copies := slices.Clone(s.InFlight)
	for i := range copies {
		h := &copies[i]
		content, err := s.Content(ctx, h.Blob)
		if err == nil {
			h.Blob, err = a.Catalog.Put(ctx, fmt.Sprintf("%s/in-flight-restored-%d", a.point.Run, h.Subtask), content)
		}
		if err != nil {
			return nil, fmt.Errorf("copying the in-flight records of %s: %w", s, err)
		}
	}
	return copies, nil
}

// addOriginals stores the input records that replace in-flight records as a further in-flight file.
func (a *attempt) addOriginals(ctx context.Context, o stored.Originals) (err error) {
	if o.Records == 0 {
		return nil
	}

	handle := o.Handle
	if handle.Blob, err = a.Catalog.Put(ctx, fmt.Sprintf("%s/in-flight-reread", a.point.Run), o.File); err != nil {
		return fmt.Errorf("storing the input of in-flight records: %w", err)
	}
	a.point.Base.InFlight = append(a.point.Base.InFlight, handle)
	a.Settings.Logger.Info("in-flight records do not fit the changed pipeline, so their input was read again",
		"records", o.Records)
	return nil
}

// forwardWaiting stores the waiting records that have no place in the new state as the last in-flight files.
func (a *attempt) forwardWaiting(ctx context.Context) error {
	base, records := &a.point.Base, 0
	keep := func(h record.InFlight, file []byte) (err error) {
		name := fmt.Sprintf("%s/in-flight-forwarded-%d", a.point.Run, len(base.InFlight))
		if h.Blob, err = a.Catalog.Put(ctx, name, file); err != nil {
			return fmt.Errorf("storing the waiting records of changed steps: %w", err)
		}
		base.InFlight = append(base.InFlight, h)
		for _, c := range h.Channels {
			records += c.Records
		}
		return nil
	}

	former := a.plan.FormerRows(a.point.Transitions)
	if err := a.addFormerOutputs(ctx, former); err != nil {
		return a.inScript(err)
	}
	if err := a.entries.Forward(ctx, a.Settings, a.plan, a.point.Transitions, keep); err != nil {
		return a.inScript(err)
	}
	for _, rows := range former {
		a.warnOfUnwritten(rows, rows.Replaced, "it already has those rows, or newer ones for their keys")
	}
	if records > 0 {
		a.Settings.Logger.Info("forwarding the waiting records of changed steps", "records", records)
	}
	return nil
}
