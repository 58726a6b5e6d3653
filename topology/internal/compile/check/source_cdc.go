package check

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// A change event may lack the value of a column or the key of its row. The functions of this file
// find out whether that affects a result.
//
// Change events come from a database through Debezium. PostgreSQL, for example, leaves a large
// unchanged column out of an update. That is harmless unless the pipeline reads the column.

// followChangeEvents tells each source of change events which columns and deletes the pipeline
// needs. In a source node, Demand has the needs of all readers downstream, and Rows is nil unless
// the source stores a table.
func followChangeEvents(g *dag.Graph) {
	copies := g.FindCopies()
	for i := range g.Sources {
		s := &g.Sources[i]
		if !s.Decoding.FromDebezium() {
			continue
		}
		// The decoder learns whether a table stores the rows, whether a delete must reach a table
		// or a sink, and whether a delete takes its event time from its own timestamp (see
		// dag/versions.go).
		s.Decoding.KeepsRows, s.Decoding.NeedsDeletes = s.Rows != nil, s.Demand.TableDeletes || s.Demand.SinkDeletes
		s.Decoding.DatesDeletes = s.Decoding.IsTable() && s.DatesDeletes()
		if columns, filtered := copies.Filtered[s.Name]; filtered && s.Decoding.IsTable() {
			s.Decoding.TellDeletedRows(columns)
		}

		// beforeTable has the columns that are read before the table: those of the key and the
		// event time.
		var beforeTable needed.Columns
		for _, column := range s.Decoding.PrimaryKey() {
			beforeTable = beforeTable.WithPaths([]string{column})
		}
		if p := s.Extraction.Program; p != nil {
			beforeTable = beforeTable.WithPaths(p.Paths()...)
		}

		used, hasTable := s.Demand.Columns.Union(beforeTable), s.Rows != nil
		// An event may lack a column in two cases: nothing reads the column, or the table can fill
		// in its stored value. The latter does not help for the columns of beforeTable, which are
		// needed before the event reaches the table.
		s.Decoding.SetColumnUse(
			func(column string) bool { return !used.Has(column) },
			func(column string) bool { return hasTable && !beforeTable.Has(column) })
	}
}

// lostDeletes warns about change events that are read as a stream, and made a table later. A delete
// has no value, so an operator that takes the key from a field, as with key: email, cannot give it
// a key, and its row would stay in that table.
func (l *linter) lostDeletes(g *dag.Graph, s *dag.SourceNode) {
	// Go on only if the events describe a table, and the source does not store it.
	if !s.Decoding.IsTable() || s.Rows != nil {
		return
	}
	if s.Decoding.PrimaryKey() != nil {
		l.warn("sources."+s.Name+".primary_key", "if the Kafka key of a row changes, its delete may follow its "+
			"insert in this stream; read the source as a table, and put table: false on an operator")
	}
	// rekeyers has an entry for each stream that the deletes reach. It names the last operator on each
	// path that takes the key from the value.
	rekeyers := map[string][]string{s.Name: nil}
	for i := range g.Operators {
		o := &g.Operators[i]
		for _, input := range o.Inputs() {
			// A delete has only its key, so it gets no new key from an expression of the value
			// alone.
			names, reached := rekeyers[input]
			if o.Key != nil && o.Key.Scope.ReadsValue() && !slices.Contains(o.Key.Program.Inputs(), dag.RecordKey) {
				names = []string{o.Name}
			}
			switch {
			// No delete of s arrives through this input, or o does not pass deletes on.
			case !reached || !o.PassesTombstones():
			// The deletes pass on. The warning is due at the first operator that stores a table.
			case o.Rows == nil:
				rekeyers[o.Name] = dag.Union(rekeyers[o.Name], names)
			default:
				for _, name := range names {
					l.warn("operators."+name+".key",
						"a delete from %s has no fields, so it gets no key here and its row stays in the table %s; "+
							"name the columns in primary_key of the source, and read it as a table", s.Name, o.Name)
				}
			}
		}
	}
}
