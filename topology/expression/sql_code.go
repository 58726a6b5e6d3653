package expression

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/eval/typed"
)

// A SQL script becomes a pipeline whose expressions have the form sql("..."). This file connects
// those to the fast path: package sqleval compiles the instructions, and the scope provides the
// fields that they read.

// setSQLCode gives a program of the form sql("...") its fast path, if it can have one.
//
// Eval tries the fast path only if p.number is set. An expression that only reads one field gets no
// number, and takes the general path, unless the field is a decimal or a time in JSON. If the input
// is a row that stores that field in the form in which SQL reads it, the general path becomes a
// plain read without a conversion.
func (s *Scope) setSQLCode(p *Program, e *expr.Expr) {
	columns := map[*expr.Expr]scalar.Column{}
	s.addSQLReaders(e, columns)
	p.code = s.sqlCode(e, columns)
	p.code.Unnest = s.unnestCode(e, columns)
	// The expression only reads a field as an integer, so a step may copy the field's text to its
	// result without parsing it.
	if c, ok := columns[e]; ok && c.Kind == scalar.Field && e.Type.IsInteger() {
		p.code.Copies = &c
	}
	switch {
	case e.Op != expr.Field, (e.Type.Kind == types.Decimal || e.Type.IsTime()) && s.shape.Format == format.JSON:
		s.programs++
		p.number = s.programs
	case s.shape.Format == format.Row && sqleval.KeepsValues(e.Type) && columns[e].Type == p.result:
		p.general = s.field(e.Name)
	}
}

// sqlCode returns the code of e, whose inputs are in columns.
func (s *Scope) sqlCode(e *expr.Expr, columns map[*expr.Expr]scalar.Column) *typed.Code {
	return &typed.Code{Foreign: func(b *typed.Builder, in typed.Input) *typed.Register {
		return sqleval.Emitter{Builder: b, Record: fmt.Sprintf("%p", in), Input: func(input *expr.Expr) *typed.Register {
			if c, ok := columns[input]; ok {
				return s.valueWatchOf(input).emit(b, in.Read(b, c))
			}
			return nil
		}}.Emit(e)
	}}
}

// addSQLReaders finds the inputs of e, which are the fields and record attributes that it reads. It
// adds each to columns, and the function that reads it on the fast path to s.readers. It omits a
// field with a dot in its name, whose reader could be confused with that of an object's member.
func (s *Scope) addSQLReaders(e *expr.Expr, columns map[*expr.Expr]scalar.Column) {
	switch {
	case e.Op == expr.Field && !strings.Contains(e.Name, "."):
		columns[e] = s.sqlColumn(e.Name)
	// The fast path reads headers as text, so it gets no input for headers that are read as bytes.
	case readsBinaryHeaders(e):
		return
	case expr.IsKafkaTimestamp(e):
		columns[e] = scalar.Column{Kind: scalar.Attribute, Path: []scalar.Step{{Name: typed.RecordPrefix + typed.KafkaTime}}}
	case e.Op == expr.Part:
		columns[e] = scalar.Column{Kind: scalar.Attribute, Path: []scalar.Step{{Name: typed.RecordPrefix + attributeOf(e)}}}
	default:
		for _, arg := range e.Args {
			s.addSQLReaders(arg, columns)
		}
		return
	}
	s.setReader(columns[e], s.sqlReader(e))
}
