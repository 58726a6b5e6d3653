package stored

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/plans"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A step's state may hold records that wait, for example for the watermark. If an edit removes the
// step or changes its key, those records are read from the state and sent on. This file writes them
// to files of in-flight records, which the next attempt processes first.

// forwardedFileBytes is the size at which a file of forwarded records ends.
const forwardedFileBytes = 4 << 20

// Forward makes in-flight files of the waiting records whose steps an edit has removed or rekeyed.
// It calls keep for each file, in order, with the file's description for a checkpoint and its
// content. The description names no stored file yet. The caller must have called
// plan.ChooseFeatures, because that may replace the steps to which the records are addressed.
func (e Entries) Forward(
	ctx context.Context, s *settings.Settings, plan *topology.Plan, list []topology.Transition,
	keep func(record.InFlight, []byte) error,
) error {
	files := &forwardedFiles{plan: plan, keep: keep}
	walk := e.Steps(ctx, s)
	// If a lookup gets another key, the records in flight to it need the new key too.
	inFlight := func(wanted func(record.Channel) bool, visit func(record.Record, bool) error) error {
		return e.overtaken.walk(ctx, plan, wanted, visit)
	}

	for i := range list {
		if !topology.Forwards(&list[i]) {
			continue
		}
		scratch, err := statedir.NewScratch(s)
		if err != nil {
			return err
		}
		rejected, err := plan.Forward(&list[i], time.Now(), scratch.Path(""), walk, inFlight, files.add)
		if err := errors.Join(err, scratch.Close()); err != nil {
			return err
		}
		if rejected > 0 {
			cmp.Or(s.Logger, slog.Default()).Warn("waiting records fail in the changed pipeline, and go to on_error",
				"operator", list[i].Name(), "records", rejected)
		}
	}
	return files.flush()
}

// tryForward checks whether Forward would succeed. It runs Forward with a plan of its own, and
// discards the files. No record is assigned to a subtask here, so a plan for one subtask is enough.
func (e Entries) tryForward(ctx context.Context, s *settings.Settings, list []topology.Transition) error {
	plan, err := inputs.StoredPlan(s, e.Offsets(), 1)
	if err != nil {
		return err
	}
	// Allow all features, as a real restore does, so that the trial has the same steps. The trial
	// works on a copy of list, so that the caller's transitions stay as they are.
	list = slices.Clone(list)
	plan.ChooseFeatures(list, func(topology.StateFeature) bool { return true })
	// Former rows wait for a topic that the pipeline no longer writes. No step of the plan processes
	// them, so they need no check.
	for _, rows := range plan.FormerRows(list) {
		rows.Discard()
	}
	return e.Forward(ctx, s, plan, list, func(record.InFlight, []byte) error { return ctx.Err() })
}

// Steps returns a function that visits the entries of a stored step.
func (e Entries) Steps(ctx context.Context, s *settings.Settings) func(string, func(verb.Entry) error) error {
	return func(step string, visit func(verb.Entry) error) error {
		return e.scan(ctx, s, step, func(entry statestore.Entry) error { return visit(verb.Entry(entry)) })
	}
}

// scan visits the entries of a stored step, using a scratch directory of its own.
func (e Entries) scan(
	ctx context.Context, s *settings.Settings, step string, visit func(statestore.Entry) error,
) error {
	scratch, err := statedir.NewScratch(s)
	if err != nil {
		return err
	}
	return errors.Join(e.walkStep(ctx, step, scratch.Path("in"), visit), scratch.Close())
}

// walk visits the records of the wanted channels, and renumbers their sources as in plan. received
// is true if the subtask that stored a record is the one that it was sent to. walk skips the
// records of a removed source, whose loss InFlight.Check reports.
func (f InFlight) walk(
	ctx context.Context, plan *topology.Plan, wanted func(record.Channel) bool,
	visit func(r record.Record, received bool) error,
) error {
	for _, h := range f.Files {
		if !slices.ContainsFunc(h.Channels, wanted) {
			continue
		}

		var failed error
		err := f.read(ctx, &h, func(channel int, r *record.Record) {
			// A record without an input record, such as the result of a timer, has a negative
			// source.
			if r.Source >= 0 {
				r.Source = int32(plans.SourceIndex(plan, h.Sources[r.Source])) //nolint:gosec // there are few
				if r.Source < 0 {
					return
				}
			}
			if c := h.Channels[channel]; failed == nil && wanted(c) {
				failed = visit(*r, c.To == h.Subtask)
			}
		})
		if err != nil || failed != nil {
			return cmp.Or(err, failed)
		}
	}
	return nil
}

// forwardedFiles divides forwarded records into files.
type forwardedFiles struct {
	plan *topology.Plan
	keep func(record.InFlight, []byte) error
	// file has the content of the file being written. channels describes its channels, and targets
	// has the step or sink to which each of them leads.
	file     []byte
	channels []record.Channel
	targets  []topology.Target
}

// add appends records to the current file, in the channel of their target. It flushes the file once
// that has reached forwardedFileBytes.
func (f *forwardedFiles) add(to topology.Target, records []record.Record) (err error) {
	n := slices.Index(f.targets, to)
	if n < 0 {
		n = len(f.targets)
		f.targets = append(f.targets, to)
		f.channels = append(f.channels, f.plan.ForwardedChannel(to))
	}

	f.channels[n].Records += len(records)
	f.file, err = exchange.AppendRecords(f.file, uint32(n), records)
	if err != nil || len(f.file) < forwardedFileBytes {
		return err
	}
	return f.flush()
}

// flush passes the current file to keep, unless it is empty, and begins a new one.
func (f *forwardedFiles) flush() error {
	if len(f.file) == 0 {
		return nil
	}

	handle := record.InFlight{Format: exchange.WrittenFileFormat, Channels: f.channels}
	for i := range f.plan.Sources {
		handle.Sources = append(handle.Sources, f.plan.Sources[i].Name)
	}
	err := f.keep(handle, f.file)
	f.file, f.channels, f.targets = nil, nil, nil
	return err
}
