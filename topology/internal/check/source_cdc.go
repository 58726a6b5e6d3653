package check

import (
	"iter"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/internal/dag"
	"github.com/weirstream/weir/topology/internal/logical"
	"github.com/weirstream/weir/topology/verb"
)

// A change event may lack the value of a column or the key of its row. The functions of this file
// follow the events of a source downstream, to find out whether that affects a result.

// followChangeEvents tells each source of change events what the pipeline needs of them.
func followChangeEvents(g *dag.Graph) {
	for i := range g.Sources {
		s := &g.Sources[i]
		if !s.Decoding.IsTable() {
			continue
		}
		s.Decoding.KeepsRows, s.Decoding.NeedsDeletes = s.Rows != nil, needsDeletes(g, s.Name, false)
		s.Decoding.TolerateUnavailable(func(column string) bool {
			return !readsField(s.Extraction.Program, column) && !usesField(g, s.Name, column)
		})
	}
}

// readersOf yields the operators that read a stream.
func readersOf(g *dag.Graph, stream string) iter.Seq[*dag.OperatorNode] {
	return func(yield func(*dag.OperatorNode) bool) {
		for i := range g.Operators {
			if o := &g.Operators[i]; slices.Contains(o.Inputs(), stream) && !yield(o) {
				return
			}
		}
	}
}

// isWritten reports whether a sink reads a stream.
func isWritten(g *dag.Graph, stream string) bool {
	return slices.ContainsFunc(g.Sinks, func(s dag.SinkNode) bool { return slices.Contains(s.From, stream) })
}

// usesField reports whether a top-level field of a stream's JSON values can affect a result. A field
// that is merely stored cannot.
func usesField(g *dag.Graph, stream, field string) bool {
	for o := range readersOf(g, stream) {
		if operatorReadsField(o, stream, field) || keepsField(o, field) && usesField(g, o.Name, field) {
			return true
		}
	}
	return isWritten(g, stream)
}

// operatorReadsField reports whether o looks at a top-level field of the input called stream.
func operatorReadsField(o *dag.OperatorNode, stream, field string) bool {
	if o.Sides != nil {
		return sideReadsField(o, verb.Left, stream, field) || sideReadsField(o, verb.Right, stream, field)
	}
	opaque := o.Compiled.OnlyExpressions || o.Traits().OpaqueValues
	return !opaque || o.Key != nil && readsField(o.Key.Program, field) ||
		slices.ContainsFunc(o.Expressions, func(e dag.VerbExpression) bool { return readsField(e.Program, field) })
}

func sideReadsField(o *dag.OperatorNode, side int, stream, field string) bool {
	s := &o.Sides[side]
	if !slices.Contains(s.From, stream) {
		return false
	}
	reads := func(name string) bool {
		of, path := expression.SideOf(name)
		first, _, _ := strings.Cut(path, ".")
		return of == side && (path == "" || path == field || first == field || first == dag.WholeValue)
	}
	return !o.Traits().OpaqueValues || s.Key != nil && readsField(s.Key.Program, field) ||
		slices.ContainsFunc(o.Expressions, func(e dag.VerbExpression) bool { return slices.ContainsFunc(e.Program.Names(), reads) })
}

// readsField reports whether an expression reads a top-level field or the whole value. p may be nil.
func readsField(p *expression.Program, field string) bool {
	return p != nil && withFields(logical.Columns{}, []*expression.Program{p}).Has(field)
}

// keepsField reports whether the results of o have a top-level field of its input.
func keepsField(o *dag.OperatorNode, field string) bool {
	replaces := func(e verb.Edit) bool { return len(e.Path) == 1 && e.Path[0] == field }
	return o.Compiled.PassesValues || o.KeepsFields() && !slices.ContainsFunc(o.Compiled.Output.Edits, replaces)
}

// needsDeletes reports whether the tombstones of a stream are meant for a table or a sink. filtered
// is true behind a condition on the value, which drops the tombstones of a sink on purpose.
func needsDeletes(g *dag.Graph, stream string, filtered bool) bool {
	for o := range readersOf(g, stream) {
		if !passesTombstones(o) {
			continue
		}
		if o.Rows != nil || needsDeletes(g, o.Name, filtered || o.Traits().Filters && o.Scope.ReadsValue()) {
			return true
		}
	}
	return !filtered && isWritten(g, stream)
}

func passesTombstones(o *dag.OperatorNode) bool { return o.Compiled.Tables == verb.RowByRow }

// lostDeletes warns about a table that is made from change events by a key of their rows.
func (l *linter) lostDeletes(g *dag.Graph, s *dag.SourceNode) {
	if !s.Decoding.IsTable() || s.Rows != nil {
		return
	}
	var follow func(stream string, rekeyed *dag.OperatorNode)
	follow = func(stream string, rekeyed *dag.OperatorNode) {
		for o := range readersOf(g, stream) {
			by := rekeyed
			if o.Key != nil && o.Key.Scope.ReadsValue() && !slices.Contains(o.Key.Program.Inputs(), dag.RecordKey) {
				by = o
			}
			switch {
			case !passesTombstones(o):
			case o.Rows == nil:
				follow(o.Name, by)
			case by != nil:
				l.warn("operators."+by.Name+".key", "a delete from %s has no fields, so it gets no key here and its row stays in the table %s; "+
					"set the key with message.key.columns of the connector, and read the source as a table", s.Name, o.Name)
			}
		}
	}
	follow(s.Name, nil)
}
