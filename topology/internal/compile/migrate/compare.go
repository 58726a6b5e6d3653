package migrate

import (
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/explain"
	"github.com/weirstream/weir/topology/internal/compile/migrate/match"
	"github.com/weirstream/weir/topology/internal/compile/migrate/recompute"
	"github.com/weirstream/weir/topology/internal/compile/migrate/rules"
	"github.com/weirstream/weir/topology/internal/compile/migrate/waiting"
)

// Here an edit adds an aggregate function. The stored counts continue, and the sums start empty.
// doc.go describes the phases that Compare runs.
//
// Example:
//
//	sources: {orders: {topic: orders, format: json}}
//	operators:
//	- total: {from: orders, key: shop, aggregate: {n: count()}}
//	+ total: {from: orders, key: shop, aggregate: {n: count(), revenue: sum(price)}}
//	sinks: {out: {from: total, topic: out}}
//
// Transitions:
//
//	total: migrated, the state of each key is migrated
//	total.revenue: new, sum(price) starts with empty state; for the stored keys, revenue =
//	      sum(price) covers only the records from now on, so a value that combines it with an
//	      older aggregate mixes two periods; to avoid that, reprocess the input with weir
//	      rebuild
//
// ../doc.go defines "transition".

// Compare returns a Transition for each step of the new plan (now), and then for each step that
// only the stored plan (before) has. A sorted copy, which is a second run of a step for the readers
// that need the order of time, is listed right after its original if it has state. sameKeys reports
// whether the user has declared that an operator's new key expression yields the same keys.
func Compare(before, now *blueprint.Blueprint, sameKeys func(operator string) bool) decision.List {
	// If the stored plan has an earlier version, convert it to the current one first.
	conversion := match.Released(before, now)
	c := match.Plans(conversion.Before, conversion.Now)
	rules.Apply(c, sameKeys)
	// blocked has the readers that no backfill can compute, for which explain offers a remedy.
	blocked := recompute.Plan(c)
	waiting.Plan(c)
	// Tell each transition where the checkpoint has its entries, and in which layout.
	recompute.LocateEntries(c, conversion)
	explain.Changes(c, blocked)
	return append(c.List, positionSteps(before, now)...)
}
