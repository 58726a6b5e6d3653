package recompute

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// Before this package runs, the package called rules has judged for each step alone whether its
// stored state fits the new pipeline. The passes here look at steps together: a count whose key has
// changed loses nothing if its table can fill it again, and an unchanged count cannot continue if
// its table starts empty. The order of the passes matters.
//
// ../../doc.go defines "backfill", "sorted copy" and "transition".

// Plan decides where each step gets its entries from: its own state, the stored rows of its tables,
// or another step. It adds the transitions of removed steps and of sorted copies. The result has
// the readers that no backfill can compute.
func Plan(c *decision.Comparison) Obstacles {
	// reconcileTables plans the backfill. It must see the tables that addOmittedTables adds. It also
	// replaces the actions of each step that it computes, so it withdraws what noteStoredSources has
	// noted for a step that does not continue after all.
	addOmittedTables(c)
	noteStoredSources(c.Before, c.Now, c.List)
	blocked := reconcileTables(c.Before, c.Now, c.List)

	// These passes need to know which steps keep their entries.
	ageRows(c.Before, c.Now, c.List)
	announceNulls(c.Before, c.Now, c.List)
	addRemovals(c)

	// Whether two steps can have the same entries depends on all actions so far.
	continueShortcuts(c.Before, c.Now, c.List)
	c.List = withSortedCopies(c.Before, c.Now, c.List)
	return blocked
}

// noteStoredSources notes which sources have fed each continuing step, so that package setup can
// choose their watermarks. It also keeps the cutoffs, which mark the windows with incomplete input.
//
// A step with a TTL, or one that compares times, uses Kafka timestamps if its source has no event
// time. An edit can therefore switch its clock. If its source gains event time, the clock continues
// from the Kafka timestamp that it had reached. Records with earlier event times are then behind the
// clock, so this is done only if none can be late (inspect.ContinuesFromKafkaTime). If its source
// loses event time, the stored watermark is dropped (ResetClocks), unless that event time was the
// Kafka timestamp itself.
func noteStoredSources(before, now *blueprint.Blueprint, list decision.List) {
	for _, t := range list.Continuing() {
		clocks := action.ResumeClocks{Sources: inspect.SourcesOf(before, t.From)}
		if is := now.Operator(t.To); inspect.HasTTL(now, is) || inspect.ComparesTimes(now, is) {
			jumps := func(source string) bool { return !inspect.ContinuesFromKafkaTime(now, source) }
			clocks.FromKafkaTime = slices.DeleteFunc(slices.Clone(clocks.Sources), jumps)
		}
		t.Do(clocks)
		if stored := before.Cutoffs[t.From]; stored != nil {
			t.Do(action.KeepCutoff{Cutoff: stored})
		}
	}

	for i := range list { // a new step sorts by the clocks of its sources too
		if is := now.Operator(list[i].To); is != nil && (inspect.HasTTL(now, is) || inspect.ComparesTimes(now, is)) {
			lost := slices.DeleteFunc(inspect.SourcesOf(now, is.Name), func(s string) bool {
				had, _ := before.HadEventTime(s)
				return !had || !diff.JumpsToKafkaTime(before, now, s)
			})
			if len(lost) > 0 {
				list[i].Do(action.ResetClocks{Sources: lost})
			}
		}
	}
}
