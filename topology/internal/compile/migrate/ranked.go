package migrate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/borrowed"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// ranked tells how the stored entries of rankings reach the Converter of a transition.
type ranked struct {
	// before is the stored plan after conversion, which may be nil.
	before     *blueprint.Blueprint
	conversion released.Conversion
	// borrower is the stored step if it is a table that goes on borrowing its rows, and starts no scan.
	// Any other borrowed table is read from its top.
	borrower string
	// was and is are set for a top whose lists need timers.
	was, is rowRanker
}

// noteRankings completes the transitions of a comparison.
func noteRankings(before, now *blueprint.Blueprint, conversion released.Conversion, list []Transition) {
	for i := range list {
		t := &list[i]
		t.ranked = ranked{before: before, conversion: conversion}
		if t.Empty || t.From == "" {
			continue
		}

		if note := conversion.Note(t.From); note != "" {
			t.note(note)
		}
		switch scans := t.marking == stage.MarkRows || t.marking == stage.MarkKeys; {
		case !borrowed.IsTable(before, t.From):
		case borrowed.IsTable(now, t.To) && !scans && !t.outlivesTop:
			t.ranked.borrower = t.From
		default:
			t.note("it gets its own copy of the rows in " + namesOf(before, now).Step(stepname.Owner(t.From)))
		}
		was, is := topOf(before.Operator(t.From)), topOf(now.Operator(t.To))
		if was != nil && is != nil && is.NeedsTimers(was) {
			t.ranked.was, t.ranked.is = was, is
		}
	}
}

// droppedLists objects to the table of a top over a stream that starts empty, because that top would not free
// a slot. The next record of a key replaces the row of a top-1, and a backfill those of a top over a table.
func (c *comparison) droppedLists(p operatorPair, t *Transition) string {
	owner := p.owners().is
	ranker := topOf(owner)
	if p.is.StateKind != stage.Rows || ranker == nil || len(owner.Mirrors) > 0 {
		return ""
	}

	if transitionTo(c.list, owner.Name).continues {
		return ""
	}
	if ranker.RanksSeveral() || ranksSeveral(c.before, p.was.Name) {
		return "its state is made from " + p.name(owner.Name) + ", which starts empty"
	}
	t.outlivesTop = true
	return ""
}

// ranksSeveral reports whether a step belongs to a top with more than one row in a list.
func ranksSeveral(b *blueprint.Blueprint, step string) bool {
	ranker := topOf(b.Operator(stepname.Owner(step)))
	return ranker != nil && ranker.RanksSeveral()
}

// rowRanker is the verb.State of a top.
type rowRanker interface {
	verb.State
	dag.TimeNeutral
	// EmitsRows reports whether the top has output: rows.
	EmitsRows() bool
	RanksSeveral() bool
	HasTTL() bool
	// EditsAsAggregate reports whether the top never emits a stored row again, and has replaced an aggregate.
	EditsAsAggregate() bool
	// StartsSlots reports whether rows that had their positions as keys now keep them as slots, and nothing
	// else has changed.
	StartsSlots(was verb.State) bool
	// NeedsTimers reports whether the entries that were stored as was continue only through WithTimers.
	NeedsTimers(was verb.State) bool
	WithTimers(was verb.State, stored keyed.Entries, groups int, taken time.Time) keyed.Entries
}

// topOf returns the state of o if that has top.output: rows, and otherwise nil. o may be nil.
func topOf(o *blueprint.OperatorBlueprint) rowRanker {
	if o == nil || o.StateKind != topKind {
		return nil
	}
	state, _ := blueprint.StateOf(nil, o) // judge reports the error
	if ranker, ok := state.(rowRanker); ok && ranker.EmitsRows() {
		return ranker
	}
	return nil
}

// asCompared returns a stored plan with the steps that the result of Compare names.
func asCompared(before *blueprint.Blueprint, list []Transition) *blueprint.Blueprint {
	hasOtherSteps := func(t Transition) bool { return t.ranked.conversion.ReplacesSteps() || len(t.omitted) > 0 }
	if !slices.ContainsFunc(list, hasOtherSteps) {
		return before
	}
	return list[0].ranked.before
}

// asRankedIn returns now with the stored layout of each ranking that takes its entries as they are. A top
// may start to use slots, and its table may start to borrow.
func asRankedIn(before, now *blueprint.Blueprint) *blueprint.Blueprint {
	plan := *now
	plan.Operators = slices.Clone(now.Operators)
	for i := range plan.Operators {
		is := &plan.Operators[i]
		was := before.Operator(is.Name)
		stored, current := topOf(was), topOf(is)

		keepsLists := stored != nil && current != nil && current.StartsSlots(stored)
		keepsRows := was != nil && borrowed.IsTable(now, is.Name) && !borrowed.IsTable(before, is.Name)
		if keepsLists || keepsRows {
			is.StateSpec, is.Mirrors = was.StateSpec, was.Mirrors
		}
	}
	return &plan
}

// InFlightToRankings returns the stored destinations of in-flight records after the conversion of rankings.
func InFlightToRankings(list []Transition, destinations []string) []string {
	if len(list) == 0 {
		return destinations
	}
	return renameAll(destinations, list[0].ranked.conversion.Destination)
}

func (r *ranked) copies(step string) bool {
	return r.before != nil && step != r.borrower && borrowed.IsTable(r.before, step)
}

func (r *ranked) rewrites(step string) bool {
	return r.is != nil || r.copies(step) || r.conversion.Rewrites(step)
}

// holders returns the steps of the checkpoint that have the entries of a stored step, the main one first.
func (r *ranked) holders(step string) []string {
	if r.copies(step) {
		return slices.Concat(r.conversion.Holders(stepname.Owner(step)), r.conversion.Holders(step))
	}
	return r.conversion.Holders(step)
}

// reading returns a Walk over the steps of r.before.
func (r *ranked) reading(walk Walk, c *Converter) Walk {
	stored := func(step string) keyed.Entries {
		return func(visit func(verb.Entry) error) error { return walk(step, visit) }
	}

	return func(step string, visit func(verb.Entry) error) error {
		entries := r.conversion.Entries(step, stored, c.from)
		if r.copies(step) {
			lent := borrowed.Rows(r.before, step, r.conversion.Entries(stepname.Owner(step), stored, c.from), c.from)
			if ranksSeveral(r.before, step) {
				return lent(visit)
			}
			entries = stage.WithOwnRows(lent, entries)
		} else if r.is != nil {
			entries = r.is.WithTimers(r.was, entries, c.from, c.taken)
		}
		return entries(visit)
	}
}
