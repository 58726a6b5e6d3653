package dag

import (
	"slices"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/verb"
)

// A table has two kinds of readers. A sink wants the current row of each key. A join with at: as_of
// wants its versions: an order of 9:30 needs the exchange rate that was valid at 9:30. The two
// differ if changes arrive out of order. This file finds out which kinds of readers each table has.

// ForwardsChanges reports whether o turns the changes of a table into changes without storing them.
func (o *OperatorNode) ForwardsChanges() bool { return o.PassesTable() && o.Out.Table && o.Rows == nil }

// joinsAsOf reports whether one side of o is the table of a join with at: as_of.
func (o *OperatorNode) joinsAsOf(side int) bool {
	c := &o.Compiled
	if o.Sides == nil || side != verb.Right {
		return false
	}
	// A join whose result is a table sets ReadsVersions for at: as_of. A join of a stream with a table
	// has no such flag, and counts if it sets ReportsLate: a record can be late for a join that looks
	// rows up by event time, but not for one that takes the latest row.
	return c.TwoInputs.ReadsVersions || c.ReportsLate && !c.MakesTable && o.Sides[side].Shape.Table
}

// ReadsVersions reports whether one side of o serves only as the table of joins with at: as_of.
func (o *OperatorNode) ReadsVersions(side int) bool {
	return o.joinsAsOf(side) || o.Out.Table && o.Demand.AsOf && !o.Demand.Current
}

// addVersionReader adds the needs of one side of o to d, which collects what all readers need of
// that input. A reader may need the versions of the rows, the current rows, or changes to put into
// windows. If the results of o are a table, the needs of its own readers count too.
func (d *Demand) addVersionReader(o *OperatorNode, side int) {
	d.AsOf = d.AsOf || o.joinsAsOf(side) || o.Out.Table && o.Demand.AsOf
	d.Current = d.Current || !o.ReadsVersions(side)

	d.Windows = d.Windows || o.windowsChanges() || o.Out.Table && o.Demand.Windows
}

// windowsChanges reports whether o puts the changes of a table into windows by their time, as the
// verb window_rows does.
func (o *OperatorNode) windowsChanges() bool {
	state, ok := o.Compiled.State.(interface{ WindowsChanges() bool })
	return ok && state.WindowsChanges()
}

// HasVersions reports whether a stream comes from a source table with time.versions: event_time,
// with no other stored table in between. Such a table emits separate changes for the readers of
// versions and for those of current rows, so each reader must select its own.
func (g *Graph) HasVersions(stream string) bool {
	return slices.ContainsFunc(g.Stream(stream).Lineage.Stores, func(store string) bool {
		s := g.Source(stepname.Owner(store))
		return s != nil && s.Versions
	})
}

// DatesDeletes reports whether a tombstone in the table of s takes effect at its own Kafka
// timestamp. If the source reads event time from a field (time.from, compiled to Extraction.Program),
// a tombstone has no such field, and normally gets the greatest event time of its partition. Its
// own timestamp is used instead if an as_of join or a window reads the table, unless the source has
// time.deletes: partition (UndatedDeletes). Both kinds of readers follow the same rule, so that adding
// a join does not change the results of a window, or the reverse.
func (s *SourceNode) DatesDeletes() bool {
	readByTime := s.Demand.AsOf || s.Demand.Windows
	return s.Rows != nil && readByTime && s.Extraction.Program != nil && !s.UndatedDeletes
}
