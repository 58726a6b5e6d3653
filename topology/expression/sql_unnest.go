package expression

import (
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// UNNEST in a SQL script becomes a flat_map over a call of an internal function:
//
//	UNNEST_ROWS(collection, outer, 'name1', value1, 'name2', value2, ...)
//
// It gives a row for each element, with the element, its position, and the named values that are
// carried over from the input row. outer is TRUE for an outer join. This file takes such a call
// apart for the compiler and for the fast path.

// UnnestSources returns, for each field in the results of sql("UNNEST_ROWS(...)"), the argument that
// it comes from. It returns nil for any other expression.
func (s *Scope) UnnestSources(p *Program) map[string]*Program {
	args := unnestArguments(p.SQL())
	if args == nil {
		return nil
	}
	sources, scratch := map[string]*Program{}, NewScope(s.shape)
	scratch.skipsSecrets = true // these programs never run
	for field, arg := range args {
		source, err := scratch.Compile("sql(" + strconv.Quote(arg.FullText()) + ")")
		if err != nil {
			return nil
		}
		sources[field] = source
	}
	return sources
}

// unnestArguments returns the argument behind each field, or nil unless e is a call of UNNEST_ROWS with
// distinct literal names. e may be nil.
func unnestArguments(e *expr.Expr) map[string]*expr.Expr {
	if e == nil || e.Op != expr.Call || e.Name != "UNNEST_ROWS" {
		return nil
	}
	args := map[string]*expr.Expr{expr.ElementField: e.Args[0], expr.PositionField: e.Args[0]}
	for pair := range slices.Chunk(e.Args[2:], 2) {
		if pair[0].Op != expr.Literal || args[pair[0].Name] != nil {
			return nil
		}
		args[pair[0].Name] = pair[1]
	}
	return args
}

// CarriedColumns returns the values that a call of UNNEST_ROWS repeats in each row, by their columns.
// It returns nil for any other expression.
func (p *Program) CarriedColumns() map[string]*expr.Expr {
	args := unnestArguments(p.checked)
	delete(args, expr.ElementField)
	delete(args, expr.PositionField)
	return args
}

// KeepingMembers returns a version of list whose rows may lack some members. kept has, for some
// carried columns, the paths to the members that must stay. list must be a call of UNNEST_ROWS that s
// has compiled, without guards and secrets. Both versions fail for the same values, with the same
// message.
func (s *Scope) KeepingMembers(list *Program, kept map[string][][]string) *Program {
	args := slices.Clone(list.checked.Args)
	for pair := range slices.Chunk(args[2:], 2) {
		if paths, prunes := kept[pair[0].Name]; prunes {
			pair[1] = sqleval.KeepingMembers(pair[1], paths)
		}
	}

	e := expr.New(expr.Call, list.checked.Name, list.checked.Type, args...)
	eval, invalid := sqleval.Compile(e, s.sqlInput)
	if invalid != nil {
		return list
	}
	return s.sqlProgram(list.source, e, eval)
}

// UnnestColumns returns the columns of the rows that p gives, or nil unless p is a SQL call of
// UNNEST_ROWS.
func (p *Program) UnnestColumns() []row.Column { return UnnestColumns(p.checked) }

// UnnestColumns returns the fields in the results of a call of UNNEST_ROWS as columns. It returns nil for
// any other expression, and for nil.
func UnnestColumns(e *expr.Expr) (columns []row.Column) {
	if unnestArguments(e) == nil {
		return nil
	}
	for pair := range slices.Chunk(e.Args[2:], 2) {
		columns = append(columns, row.Column{Name: pair[0].Name, Type: sqleval.Storage(pair[1].Type)})
	}

	// The element's column gets a type only if its values need no conversion when SQL reads them,
	// as for integers, strings and booleans.
	element := row.Column{Name: expr.ElementField}
	if t := e.Args[0].Type; t.Kind == types.Array && sqleval.KeepsValues(t.Element()) {
		element.Type = sqleval.Storage(t.Element())
	}
	return append(columns, row.Column{Name: expr.PositionField, Type: row.Int}, element)
}

// unnestCode returns the fast path for the list and the copied columns of a call of UNNEST_ROWS. It
// returns nil for any other expression, or if the second argument, the flag outer, is not a literal.
func (s *Scope) unnestCode(e *expr.Expr, columns map[*expr.Expr]scalar.Column) *typed.Unnest {
	if unnestArguments(e) == nil || e.Args[1].Op != expr.Literal {
		return nil
	}

	u := &typed.Unnest{
		Collection: s.sqlCode(e.Args[0], columns), Outer: e.Args[1].Name == "TRUE", Columns: UnnestColumns(e),
	}
	for pair := range slices.Chunk(e.Args[2:], 2) {
		u.Carried = append(u.Carried, s.sqlCode(pair[1], columns))
	}
	return u
}
