package topology

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/migrate/convert"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inflight"
	"github.com/weirstream/weir/topology/verb"
)

// If an edit adds or changes a query over a stored table, that query starts empty, and the job
// sends it all stored rows. That is a backfill. This file has what a restore needs to start one;
// package migrate decides on it.

// Computed is the verdict (verb.Fate) on the state of a reader that gets all stored rows of its
// tables in a backfill.
const Computed = decision.Computed

// Backfill lists the readers that a job computes from its stored tables.
type Backfill = backfill.Work

// BackfillOf returns the backfill that the result of Compare requires, or nil.
func BackfillOf(transitions []Transition) *Backfill { return decision.List(transitions).Backfill() }

// Restores reports whether the operator of t starts with entries. The callback holds reports
// whether a stored step has any.
func Restores(t *Transition, holds func(step string) bool) bool {
	return convert.Restores(t, holds)
}

// ConvertAll emits all entries with which the operator of t starts. Those include the keys of a
// table that a sink wrote before the edit, for which a backfill may have to write tombstones. c is
// a new Converter of t. walk passes the entries of a stored step to visit, in the order of their
// tables' names.
func ConvertAll(
	t *Transition, c *Converter, walk func(step string, visit func(verb.Entry) error) error, emit func(verb.Entry) error,
) error {
	return convert.All(t, c, walk, emit)
}

// SetBackfill makes the plan run a backfill, unless work is nil. It must be called before any step
// is built.
func (p *Plan) SetBackfill(work *Backfill) error { return p.inner().SetBackfill(work) }

// BackfillInFlight returns a copy of files, the in-flight records of a checkpoint, with their
// destinations adapted to an edit. A destination names the step or the output that gets the records
// after the restore.
//
// A destination is removed if a new backfill replaces its records. If the records can be neither
// replaced nor used, it gets a name that no plan has, so that the restore does not deliver them.
// inflight.Redirect has the other rules, as for steps that gain or lose a sorted copy.
func BackfillInFlight(transitions []Transition, files []record.InFlight) []record.InFlight {
	files = slices.Clone(files)
	for i := range files {
		files[i].Channels = slices.Clone(files[i].Channels)
		for n, c := range files[i].Channels {
			files[i].Channels[n].Into = inflight.Redirect(transitions, c.Into)
		}
	}
	return files
}

// CheckpointBlueprint returns the blueprint for a checkpoint, and the reported states as a manifest
// stores them. Subtasks report an unfinished backfill by the flag Backfilling, but a manifest
// records it in the blueprint, so the flag is cleared. The blueprint has the backfill until all
// tables are done. A release without backfills refuses such a blueprint, and so never continues
// from half-computed state.
func (p *Plan) CheckpointBlueprint(reported []record.StateHandle) (*Blueprint, []record.StateHandle) {
	b, states := p.Blueprint(), slices.Clone(reported)
	for i := range states {
		if states[i].Backfilling {
			b.Backfill, states[i].Backfilling = p.Backfill, false
		}
	}
	return b, states
}
