// Package rules tells whether the stored state of each step fits the new pipeline. state_fits.go
// compares the state and the key. Each further rule is in a file named after it, and can overrule
// that verdict. If the state does not fit, package recompute may still be able to compute it again
// from stored tables.
//
// Package migrate tells how to add a rule. A rule returns the reason for a refusal, or "".
//
// The field Mirrors of a step names the stored tables that it reads. Copied is true if the step has
// a sorted copy. Blueprint.Graph is nil for a plan that was parsed and not compiled.
// Transition.Inputs has a keyed.Reshaping for each input, which converts stored rows to their new
// columns.
//
// The example below shows a refused edit, with the removed line marked - and the added one +. The
// stored counts by shop cannot become counts by city. Nor can they be computed again, because the
// input is a stream, whose rows are not stored. ../testdata/rules has such an edit for each rule.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json}}
//	operators:
//	- total: {from: orders, key: shop, aggregate: {n: count()}}
//	+ total: {from: orders, key: city, aggregate: {n: count()}}
//	sinks: {out: {from: total, topic: out}}
//
// Transitions:
//
//	total: incompatible, its state is keyed by shop, but the key is now city
//
// # Terms
//
// Package compile (../../doc.go) has the glossary. This package adds:
//
//	verdict  A transition that a later rule or phase may still overrule.
package rules
