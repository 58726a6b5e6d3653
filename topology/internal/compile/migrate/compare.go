package migrate

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/released"
)

// comparison decides what becomes of stored state, in four phases. Each phase has a file with its name.
type comparison struct {
	// before is the stored plan. After match, it has the words of now wherever both mean the same.
	before, now *blueprint.Blueprint
	// stored is before with the former arguments of the accumulators whose columns were renamed.
	stored   *blueprint.Blueprint
	sameKeys func(operator string) bool

	// pairs has an element for each step of now. list begins with their transitions.
	pairs []operatorPair
	list  []Transition
	// respelledKeys is true if match has found a key in another spelling.
	respelledKeys bool
	// blocked has the readers that recompute could not fill from their tables.
	blocked obstacles
	// omitted has the tables that recompute has added to before.
	omitted omittedTables
}

// Compare returns a Transition for each operator of now, and then for each removed operator.
// sameKeys reports whether the user has declared that an operator's new key expression yields the
// same keys.
func Compare(before, now *blueprint.Blueprint, sameKeys func(operator string) bool) []Transition {
	conversion := released.Convert(before, now, sameStepsUpTo)

	c := comparison{before: conversion.Before, now: conversion.Now, sameKeys: sameKeys}
	c.match()
	c.judge()
	c.recompute()
	noteRankings(c.withOmittedTables(conversion.Before), conversion.Now, conversion, c.list)
	c.explain()
	c.noteOmittedTables()
	return c.list
}

// sameStepsUpTo implements released.SameSteps.
func sameStepsUpTo(before, now *blueprint.Blueprint, was, is *blueprint.OperatorBlueprint) bool {
	return operatorPair{before, now, was, is}.sameSteps()
}
