package migrate

import (
	"strings"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/internal/compile/released"
)

// MatchInFlight returns a function for the destinations that the pipeline before has stored. That
// function returns the name in p, which differs if the key of the step is spelled in another way, and
// whether p would misread the records.
func MatchInFlight(p *physical.Plan, before *blueprint.Blueprint) func(stored string) (name string, misreads bool) {
	if p.KeyRules() == nil {
		return func(stored string) (string, bool) { return stored, false }
	}
	conversion := released.Convert(before, blueprint.Of(p.KeyRules().Graph), sameStepsUpTo)
	before, now := conversion.WithoutRepeats, conversion.Now
	c := comparison{before: conversion.Before, now: now}
	c.match()

	return func(stored string) (string, bool) {
		if strings.HasPrefix(stored, physical.ErrorsPrefix) {
			return stored, false
		}

		name, rows := physical.CutFormerRows(stored)
		if _, ok := p.Destination(name); !ok {
			name = withMatchedKey(name, before, c.stored)
		}
		name = conversion.DestinationWithRepeats(name)
		if _, ok := p.Destination(name); !ok {
			name = retimedDestination(p, before, now, name)
		}
		d, ok := p.Destination(name)
		return name + rows, ok && misreadsInFlight(p, c.stored, now, d)
	}
}

// withMatchedKey gives a destination of before the key that its step has in matched.
func withMatchedKey(name string, before, matched *blueprint.Blueprint) string {
	keyed := func(o *blueprint.OperatorBlueprint) string {
		return physical.StepPrefix + o.Name + " by " + dag.KeyPhrase(o.Key, o.KeyMeans)
	}
	for _, was := range before.Operators {
		if is := matched.Operator(was.Name); is != nil && strings.Contains(name, keyed(&was)) {
			return strings.Replace(name, keyed(&was), keyed(is), 1)
		}
	}
	return name
}
