package check

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// Suppose that a table of users goes to a sink with the key email, and two users have one address.
// The row that changed last must win. A backfill scans the table in the order of its keys, so the
// table must store when each row changed. That time is the row's date. A table stores dates only if
// an operator downstream picks the latest row, as last_row does.
//
// ../doc.go defines "backfill".

// dateRows prepares the input of an operator that picks the latest row of each new key. It makes
// the tables in from store dates, and tells the operator's key change what to attach to each row.
//
// The key change replaces the former key, which is needed for two things. The results of a regular
// join may have their date inside that key, so Dating reads it from there; see dag/dating.go. And
// only that key tells two users with one email apart, so Origins attaches a hash of it.
func (v *verbCompilation) dateRows(from []string) {
	in := v.graph.Merged(from)
	v.node.Key.Tagging = latest.Tagging{Dating: in.Dating, Origins: !v.node.Compiled.Traits.UniqueKey}
	dateTables(v.graph, from, in.Dating)
}

// dateTables makes the tables of some streams store dates, and also those from which they inherit them.
//
// byKey reads the date from the key of a row, and is nil if the keys contain none.
func dateTables(g *dag.Graph, streams []string, byKey latest.Dating) {
	// Stores names the nearest stages upstream that store the rows, such as users.rows.
	for _, store := range g.Merged(streams).Stores {
		owner := stepname.Owner(store)
		rows := g.RowsOf(owner)
		// If the table has dates already, a nil byKey must not overwrite its Dates.ByKey.
		if rows == nil || rows.Dates != nil && byKey == nil {
			continue
		}

		rows.Dates = &stage.Dates{ByKey: byKey}
		// A verb with StoresResults computes each row from one row of its input table. The result
		// can inherit the date of that row, so the input table must store dates too.
		if o := g.Operator(owner); o != nil && o.Compiled.Traits.StoresResults {
			// The date travels in an internal header, which an asynchronous verb drops when it
			// queues a record.
			rows.Dates.Inherited = !o.Compiled.Async
			dateTables(g, o.From, nil)
		}
	}
}
