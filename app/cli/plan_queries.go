package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
)

// This file is the part of weir plan that summarizes the queries of a SQL job.

// A summary says what a query stores, for how long, and when it writes. A clause with state, such as
// GROUP BY, comes with its own summary. A view or a table without such a clause gets one of these
// defaults: currentRows if one of its steps has keyed state, and withoutState otherwise.
var (
	withoutState = scriptnames.Summary{Stores: "nothing", Writes: "as rows arrive"}
	currentRows  = scriptnames.Summary{Stores: "the current row of each key", Lifetime: "until the row is deleted"}
)

// queriesText tells what each query of a script stores, for how long, and when it writes. It
// is empty for a job without a script. The closing sentence about commits is left out with
// at_least_once, where results are visible without waiting for a checkpoint.
func queriesText(d topology.Description, c *config.Config) string {
	var b strings.Builder
	for _, item := range summarizedItems(d, c.Spec) {
		clause := strings.TrimSpace(item.Summary.Outer + " " + item.Clause)
		title := strings.TrimSuffix(item.View+": "+clause, ": ")
		fmt.Fprintf(&b, "%s (line %d)\n", title, item.Line)
		s := item.Summary
		for _, line := range [][2]string{
			{"stores", s.Stores}, {"how long", s.Lifetime}, {"writes", s.Writes}, {"no match", s.Unmatched},
		} {
			if line[1] != "" {
				fmt.Fprintf(&b, "  %-9s %s\n", line[0], line[1])
			}
		}
		b.WriteString("\n")
	}
	if b.Len() > 0 && c.Checkpoint.Guarantee != "at_least_once" {
		fmt.Fprintf(&b, "Results are committed with each checkpoint, every %s.\n\n", duration.Format(c.Checkpoint.Interval))
	}
	return b.String()
}

// summarizedItems returns the items to print, in the order of the script: one for each clause with
// state, and one with a default summary for each view or table that has no such clause.
func summarizedItems(d topology.Description, spec topology.Spec) (items []scriptnames.Item) {
	for _, o := range spec.Operators {
		if item := spec.Names.Of(o.Name); item.Summary.Stores != "" {
			items = append(items, item)
		}
	}
	// addIfNew gives the view of a step the summary s, unless the view has an item already. A step
	// with Line 0 is not defined by the script, and is left out.
	addIfNew := func(step string, s scriptnames.Summary) {
		item := spec.Names.Of(step)
		sameView := func(other scriptnames.Item) bool { return other.View == item.View }
		if item.Line > 0 && !slices.ContainsFunc(items, sameView) {
			items = append(items, scriptnames.Item{View: item.View, Line: item.Line, Summary: s})
		}
	}
	for _, chain := range d.Chains {
		for _, step := range chain.Steps {
			if step.Keyed {
				addIfNew(step.Name, currentRows)
			}
		}
	}
	for _, o := range spec.Operators {
		addIfNew(o.Name, withoutState)
	}
	slices.SortStableFunc(items, func(a, b scriptnames.Item) int { return cmp.Compare(a.Line, b.Line) })
	return items
}
