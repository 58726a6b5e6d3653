package check

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
)

// A lookup sends each record to the subtask that has its row. Two scans of one parcel in different
// shops can then overtake each other, and the older one could end up in the output.
//
// For a script with such a lookup, the SQL front end provides a second form whose lookups keep the
// order of each Kafka key, at the price of copies of the table. This file compiles that form.
// topology.GraphFor chooses between the two when the job starts.
//
// Example of order_lookup:
//
//	INSERT INTO report SELECT parcel, city
//	FROM scans JOIN shops FOR SYSTEM_TIME AS OF PROCTIME() ON shop = id;
//
// Before:
//
//	shops.rows <- shops
//	report-join-shops <- scans, shops.rows
//
// After:
//
//	shops.rows <- shops
//	report-join-shops <- scans, shops.rows
//	    finds rows by (left.shop = right.id), and keeps the order
//
// ../doc.go defines "lookup".

// offerKeyOrder sets Graph.InKeyOrder if the script has a second form. Each lookup that differs in
// that form (LookupsToOrder) gets a note for weir plan, or a warning if the form is unusable and
// the order matters.
func (c *compilation) offerKeyOrder() {
	g, form := c.graph, c.spec.InKeyOrder
	if form == nil {
		return
	}

	g.InKeyOrder = c.compileInKeyOrder(form)
	// The form is Declined if the script accepts the order of arrival, so there is nothing to note
	// or warn about. The graph is still needed during a rolling restart, in which this instance may
	// work for a coordinator that runs it.
	if form.Declined {
		return
	}
	for _, name := range form.LookupsToOrder {
		if g.InKeyOrder != nil {
			g.Explanation.Rules = append(g.Explanation.Rules, dag.Note{
				Rule: "order_lookup", Node: name, Did: "keeps the order of each Kafka key, if it starts empty",
			})
			continue
		}
		if !slices.Contains(form.ReorderingLookups, name) {
			continue
		}
		g.Warnings = append(g.Warnings, written.Fault{
			Path: "operators." + name,
			Message: "this lookup can reorder the records of a key, because the rule key_lookup does not apply to " +
				"all lookups that need it; SET 'weir.order' to 'time' to sort the records, or to 'arrival' to accept that",
		})
	}
}

// compileInKeyOrder compiles the second form of the script, or returns nil if that is unusable.
//
// The form writes each lookup as a broadcast, and relies on the optimizer rule key_lookup to find
// its rows by key. Where that rule applies, the graph has a dag.Shortcut for the lookup whose field
// Pairing is set. The form is unusable if the rule misses a lookup, because the table of a plain
// broadcast has a size limit. It is also unusable if it would read or write its topics differently.
func (c *compilation) compileInKeyOrder(form *written.Form) *dag.Graph {
	spec, ok := written.InForm(c.spec, form)
	if !ok || !form.KeepsTopics() {
		return nil
	}
	other, _ := Compile(c.graph.Verbs, spec, c.schemas)
	if other == nil {
		return nil
	}

	for _, name := range form.LookupsToOrder {
		givesKey := func(s *dag.Shortcut) bool { return s.Operator == name && s.Pairing != nil && !s.Off }
		if !slices.ContainsFunc(other.Shortcuts, givesKey) {
			return nil
		}
	}
	// With SET 'weir.order' = 'key', the form is Preferred: even a job that has state switches to it.
	// Unordered points back to the graph of the script as it is written.
	other.OrderedLookups, other.Preferred, other.Declined = form.LookupsToOrder, form.Preferred, form.Declined
	other.Unordered, other.ReorderingLookups = c.graph, form.ReorderingLookups
	return other
}
