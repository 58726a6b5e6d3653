// Package rules tells whether the stored state of each step fits the new pipeline. state_fits.go
// compares the state and the key. Each further rule has a file with its name, and can overrule that
// verdict. Package recompute may still avoid the loss.
//
// Package migrate tells how to add a rule. A rule returns the reason for a refusal, or "".
//
// The field Mirrors of a step names the stored tables that it reads. Copied is true if the step has
// a sorted copy. blueprint.GraphOf is nil for a plan that was parsed and not compiled.
// Transition.Inputs has a keyed.Reshaping for each input, which converts stored rows to their new
// columns.
//
// Here the counts by shop cannot become counts by city, and a stream has no stored rows to count
// again. ../testdata/rules has such an edit for each rule.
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
// ../../doc.go defines "transition".
package rules
