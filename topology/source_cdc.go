package topology

import (
	"iter"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/verb"
)

// A change event may lack the value of a column or the key of its row. The functions of this file
// follow the events of a source downstream, to find out whether that affects a result.

// followChangeEvents tells each source of change events what the pipeline needs of them.
func (g *Graph) followChangeEvents() {
	for i := range g.Sources {
		s := &g.Sources[i]
		if !s.decoding.IsTable() {
			continue
		}
		s.decoding.KeepsRows, s.decoding.NeedsDeletes = s.rows != nil, g.needsDeletes(s.Name, false)
		s.decoding.TolerateUnavailable(func(column string) bool {
			return !readsField(s.extraction.program, column) && !g.usesField(s.Name, column)
		})
	}
}

// readersOf yields the operators that read a stream.
func (g *Graph) readersOf(stream string) iter.Seq[*OperatorNode] {
	return func(yield func(*OperatorNode) bool) {
		for i := range g.Operators {
			if o := &g.Operators[i]; slices.Contains(o.inputs(), stream) && !yield(o) {
				return
			}
		}
	}
}

// isWritten reports whether a sink reads a stream.
func (g *Graph) isWritten(stream string) bool {
	return slices.ContainsFunc(g.Sinks, func(s SinkNode) bool { return slices.Contains(s.From, stream) })
}

// usesField reports whether a top-level field of a stream's JSON values can affect a result. A field
// that is merely stored cannot.
func (g *Graph) usesField(stream, field string) bool {
	for o := range g.readersOf(stream) {
		if o.readsField(stream, field) || o.keepsField(field) && g.usesField(o.Name, field) {
			return true
		}
	}
	return g.isWritten(stream)
}

// readsField reports whether o looks at a top-level field of the input called stream.
func (o *OperatorNode) readsField(stream, field string) bool {
	if o.sides != nil {
		return o.sideReadsField(verb.Left, stream, field) || o.sideReadsField(verb.Right, stream, field)
	}
	opaque := o.compiled.OnlyExpressions || o.Traits().OpaqueValues
	return !opaque || o.Key != nil && readsField(o.Key.program, field) ||
		slices.ContainsFunc(o.expressions, func(e verbExpression) bool { return readsField(e.program, field) })
}

func (o *OperatorNode) sideReadsField(side int, stream, field string) bool {
	s := &o.sides[side]
	if !slices.Contains(s.from, stream) {
		return false
	}
	reads := func(name string) bool {
		of, path := expression.SideOf(name)
		first, _, _ := strings.Cut(path, ".")
		return of == side && (path == "" || path == field || first == field || first == wholeValue)
	}
	return !o.Traits().OpaqueValues || s.key != nil && readsField(s.key.program, field) ||
		slices.ContainsFunc(o.expressions, func(e verbExpression) bool { return slices.ContainsFunc(e.program.Names(), reads) })
}

// readsField reports whether an expression reads a top-level field or the whole value. p may be nil.
func readsField(p *expression.Program, field string) bool {
	var read fieldsRead
	read.add(p)
	return read.whole || slices.Contains(read.names, field)
}

// keepsField reports whether the results of o have a top-level field of its input.
func (o *OperatorNode) keepsField(field string) bool {
	replaces := func(e verb.Edit) bool { return len(e.Path) == 1 && e.Path[0] == field }
	return o.compiled.PassesValues || o.keepsFields() && !slices.ContainsFunc(o.compiled.Output.Edits, replaces)
}

// needsDeletes reports whether the tombstones of a stream are meant for a table or a sink. filtered
// is true behind a condition on the value, which drops the tombstones of a sink on purpose.
func (g *Graph) needsDeletes(stream string, filtered bool) bool {
	for o := range g.readersOf(stream) {
		if !o.passesTombstones() {
			continue
		}
		if o.rows != nil || g.needsDeletes(o.Name, filtered || o.Traits().Filters && o.scope.ReadsValue()) {
			return true
		}
	}
	return !filtered && g.isWritten(stream)
}

func (o *OperatorNode) passesTombstones() bool { return o.compiled.Tables == verb.RowByRow }

// lostDeletes warns about a table that is made from change events by a key of their rows.
func (l *linter) lostDeletes(g *Graph, s *SourceNode) {
	if !s.decoding.IsTable() || s.rows != nil {
		return
	}
	var follow func(stream string, rekeyed *OperatorNode)
	follow = func(stream string, rekeyed *OperatorNode) {
		for o := range g.readersOf(stream) {
			by := rekeyed
			if o.Key != nil && o.Key.scope.ReadsValue() && !slices.Contains(o.Key.program.Inputs(), recordKey) {
				by = o
			}
			switch {
			case !o.passesTombstones():
			case o.rows == nil:
				follow(o.Name, by)
			case by != nil:
				l.warn("operators."+by.Name+".key", "a delete from %s has no fields, so it gets no key here and its row stays in the table %s; "+
					"set the key with message.key.columns of the connector, and read the source as a table", s.Name, o.Name)
			}
		}
	}
	follow(s.Name, nil)
}
