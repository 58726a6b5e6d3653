package stored

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// A flag such as --drop-state=totals@5f0c21ab applies only to the edit with that ID. This file
// computes the ID, and selects the flags that have it.

// EditOf returns the ID of the edit by which the pipeline of s continues from the stored state. It
// is the same for all checkpoints of an era, so the old job may go on while the edit is deployed.
func EditOf(s *settings.Settings, from State) string {
	switch from := from.(type) {
	case Checkpoint:
		return consent.ID("edit", pipelineOf(s), from.Job, from.Era)
	case Savepoint:
		return consent.ID("edit", pipelineOf(s), from.Job, from.Checkpoint, from.Manifest)
	}
	return consent.UnknownID
}

// EraAfter returns the era of the checkpoints that a run takes after last, which is nil for a new
// job. An edit that leaves the digest of the pipeline as it is ends the era too, if it has a consent.
func EraAfter(s *settings.Settings, last *checkpoint.Manifest, run string) checkpoint.Era {
	next := checkpoint.Era{Pipeline: pipelineOf(s), Run: run}
	if last == nil || last.Era.Pipeline != next.Pipeline {
		return next
	}
	flags := slices.Concat(s.Restore.DropState, s.Restore.AcceptNulls, s.Restore.SameKeys, s.AcceptLoss)
	if len(flags) > 0 && len(consent.Names(flags, EditOf(s, Checkpoint{last}))) > 0 {
		return next
	}
	return last.Era
}

// pipelineOf returns a digest of the whole pipeline. Unlike the revision, it leaves out settings
// such as --until, which weir plan does not have.
func pipelineOf(s *settings.Settings) string {
	sum, _ := revision.Of(&settings.Settings{Graph: cmp.Or(s.Compiled, s.Graph)}) // a start reports the error
	return sum
}

// consented returns s with only the flags that are for the edit of the stored state, and without
// their IDs. The functions of flags.go and conversions.go need those settings.
func consented(s *settings.Settings, from State) *settings.Settings {
	r := s.Restore
	if len(r.DropState)+len(r.AcceptNulls)+len(r.SameKeys) == 0 {
		return s
	}
	edit, own := EditOf(s, from), *s
	own.Restore.DropState = consent.Names(r.DropState, edit)
	own.Restore.AcceptNulls = consent.Names(r.AcceptNulls, edit)
	own.Restore.SameKeys = consent.Names(r.SameKeys, edit)
	return &own
}

// IgnoredFlags returns a sentence for each value of --drop-state, --accept-nulls and --same-keys
// that is not for the edit of the stored state. The sentence has the value that would apply.
func IgnoredFlags(s *settings.Settings, from State) (notes []string) {
	note := func(flag string, values []string) {
		if len(values) == 0 {
			return
		}
		edit := EditOf(s, from)
		for _, value := range values {
			if name, _ := consent.Split(value); !consent.Given(values, consent.Value(name, edit)) {
				notes = append(notes, flag+value+" is not for this edit, and has no effect; "+
					flag+consent.Value(name, edit)+" would apply")
			}
		}
	}
	note("--drop-state=", s.Restore.DropState)
	note("--accept-nulls=", s.Restore.AcceptNulls)
	note("--same-keys=", s.Restore.SameKeys)
	return notes
}
