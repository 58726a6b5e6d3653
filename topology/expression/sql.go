package expression

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/expr-lang/expr/ast"

	"github.com/weirstream/weir/internal/contracts/implied"
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/stablejson"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/row"
)

// An expression of the form sql("...") is SQL, and is what the SQL front end generates. Package bind
// checks it, and package sqleval evaluates it. This file gives them the fields of the scope, and
// wraps the result in a Program. Here expr is Weir's package for checked SQL expressions, and not
// the library. An expr.Part reads something of the record other than a field, such as its key.

// sqlForm is the part of a Program that only the form sql("...") has.
type sqlForm struct {
	// checked is the SQL expression with its types.
	checked *expr.Expr
	// unguarded and written are set if the expression has guards; see guards.go.
	unguarded *Program
	written   string
}

// SQL returns the expression inside sql("..."), or nil.
func (p *Program) SQL() *expr.Expr { return p.checked }

// sqlText returns the argument of an expression of the form sql("..."), and nil for any other.
func sqlText(root ast.Node) *ast.StringNode {
	if texts := sqlTexts(root); len(texts) == 1 {
		return texts[0]
	}
	return nil
}

// compileSQL compiles the form sql("..."). Its error is a *CompileError.
func (s *Scope) compileSQL(source string, text *ast.StringNode) (*Program, error) {
	e, err := s.checkSQL(text)
	var eval sqleval.Eval
	if err == nil {
		s.watchValues(e)
		eval, err = sqleval.Compiler{Inputs: s.sqlInput, OnSecret: s.noteSecret}.Compile(e)
	}
	if err != nil {
		line, column := syntax.Source(text.Value).Position(err.Pos)
		// The SQL text begins after sql(", which shifts the columns of its first line.
		if line == 1 {
			column += text.Location().From + 1
		}
		return nil, &CompileError{Line: line, Column: column, Message: err.Message}
	}
	return s.sqlProgram(implied.Described(source), e, eval), nil
}

// sqlProgram returns the program of e, whose general evaluator is eval.
func (s *Scope) sqlProgram(source string, e *expr.Expr, eval sqleval.Eval) *Program {
	p := &Program{
		source: source, tree: s.sqlTree(e), result: sqleval.Storage(e.Type),
		composed: e.Type.Kind == types.Row || e.Type.IsNested(),
		decimals: e.Type.Kind == types.Decimal, literal: e.Constant(), member: -1, sameAsLegacy: true,
		general: func(f *Frame) (row.Value, error) {
			f.sql.Record = f
			return eval(&f.sql)
		},
	}
	p.checked = e
	s.bindSQLNames(p)
	s.watch(p.Scalar().Columns())
	s.setSQLCode(p, e)
	return p
}

// bindSQLNames records which parts of a record p reads. It sets p.inputs and p.names from the columns
// in p's tree.
func (s *Scope) bindSQLNames(p *Program) {
	p.inputs = s.inputs(p.Scalar().Columns())
	p.names = nil
	for _, name := range s.identifiers(p.Scalar().Columns()) {
		p.names = append(p.names, binding{name: name, reads: s.recordName(name)})
	}
}

// checkSQL parses the SQL text and checks it against the fields of s. It also refuses what s cannot
// provide: anything but fields in a join, and the whole value of a row.
func (s *Scope) checkSQL(text *ast.StringNode) (*expr.Expr, *syntax.Error) {
	e, err := bind.Standalone(syntax.Source(text.Value), s.sqlField)
	if err == nil && s.sides != nil && readsPart(e) {
		return nil, syntax.Errorf(0,
			"in a join, sql() reads only the fields of the sides; make this value a field before the join")
	}
	if err == nil && s.shape.Format == format.Row && readsWholeValue(e) {
		return nil, syntax.Errorf(0, "VALUE() cannot read a row; name its fields")
	}
	return e, err
}

func readsWholeValue(e *expr.Expr) bool {
	return e.Op == expr.Part && e.Name == "VALUE" || slices.ContainsFunc(e.Args, readsWholeValue)
}

// sqlKinds maps the declared type of a field to its SQL type. It omits any and decimal, which do not
// tell the exact SQL type.
var sqlKinds = map[row.Type]types.Kind{
	row.Bool: types.Boolean, row.Int: types.BigInt, row.Float: types.Double, row.String: types.String,
}

// sqlField implements bind.Fields. It returns the SQL type of a named key or a field. Any name is a
// field in JSON without declared fields. The type is zero unless the declared type determines one,
// and the expression must then state it, as in price::DECIMAL(10, 2).
func (s *Scope) sqlField(name string) (types.Type, error) {
	if s.sides != nil {
		return s.sqlSideField(name)
	}
	if c := s.sqlColumn(name); c.Kind == scalar.NamedKey || s.isOpen() || s.shape.Fields.Index(name) >= 0 {
		// A field that is declared as a time is stored as a string. With the SQL type STRING it would be
		// compared as text, so it gets no type here.
		if s.shape.Types.TimeAmong(c) != nil {
			c.Type = row.Any
		}
		return types.Of(sqlKinds[c.Type]), nil
	}
	return types.Type{}, fmt.Errorf("unknown field %s%s",
		name, nearest.Hint(name, slices.DeleteFunc(s.names(), Attribute)))
}

// sqlColumn returns the tree node for a field name in SQL, which is resolved as in Scope.field. A name
// such as offset means the field of that name here, while outside SQL it means the attribute.
func (s *Scope) sqlColumn(name string) scalar.Column {
	if s.sides != nil {
		return s.sqlSideColumn(name)
	}
	c := scalar.Column{Kind: scalar.Field, Path: []scalar.Step{{Name: name}}, Type: lowering{scope: s}.fieldType(name)}
	if name == s.shape.Key.Name && s.shape.Format != format.JSON && s.shape.Fields.Index(name) < 0 {
		c.Kind, c.Type = scalar.NamedKey, s.shape.Key.Type
	} else {
		// Outside SQL, such a name would mean an attribute, a function or the member of an object.
		// The column is therefore marked as if it were written value["NAME"].
		c.ViaValue = Attribute(name) || isInternal(name) || strings.Contains(name, ".")
	}
	return c
}

// attributeOf takes an expr.Part, which reads something of the record other than a field, such as
// its key or its headers. It returns the name of that attribute, or expr.Tombstone.
func attributeOf(e *expr.Expr) string {
	// These calls have the name of the attribute as their first argument.
	if e.Name == "METADATA" || expr.IsKafkaTimestamp(e) {
		return e.Args[0].Name
	}
	return strings.ToLower(e.Name)
}

func readsBinaryHeaders(e *expr.Expr) bool {
	return e.Op == expr.Part && attributeOf(e) == expr.Headers && e.Type.Holds(types.Bytes)
}

// sqlInput implements sqleval.Inputs.
func (s *Scope) sqlInput(e *expr.Expr) sqleval.Eval {
	read := s.valueWatchOf(e).around(s.sqlReader(e))
	return func(f *sqleval.Frame) (row.Value, error) { return read(f.Record.(*Frame)) }
}

// sqlReader returns the evaluator that reads one input of a SQL expression: a field, the whole
// value, or an attribute of the record.
func (s *Scope) sqlReader(e *expr.Expr) (read evaluator) {
	switch {
	case s.sides != nil:
		read = s.sqlSideInput(e.Name)
	case e.Op == expr.Field:
		read = s.orNamedFloat(e.Name, s.field(e.Name))
	case e.Name == "VALUE":
		read = s.value()
	case readsBinaryHeaders(e):
		read = func(f *Frame) (row.Value, error) { return row.FromJSON(sqleval.BinaryHeaders(f.record)) }
	case attributeOf(e) == expr.Headers:
		read = func(f *Frame) (row.Value, error) {
			text, _ := stablejson.Marshal(headers(f.record)) // a map of strings always has a JSON form
			return row.FromJSON(text)
		}
	case expr.IsKafkaTimestamp(e):
		read = func(f *Frame) (row.Value, error) { return row.OfInt(f.record.KafkaTime()), nil }
	case attributeOf(e) == expr.Tombstone:
		read = func(f *Frame) (row.Value, error) { return row.OfBool(f.record.Value == nil), nil }
	default:
		// Resolve the name in an empty scope. If the stream were keyed by a field with the same name as
		// the attribute, s.name would return that key instead.
		read = (&Scope{}).name(attributeOf(e))
	}
	return read
}

// orNamedFloat extends read, the evaluator of a field, for SQL. A schema's decoder writes NaN and the
// infinities as strings, which only SQL takes for a field of the type float.
func (s *Scope) orNamedFloat(name string, read evaluator) evaluator {
	i := s.shape.Fields.Index(name)
	if i < 0 || s.shape.Format != format.JSON || s.shape.Fields.Columns[i].Type != row.Float {
		return read
	}
	at := s.member(name)
	return func(f *Frame) (row.Value, error) {
		v, err := read(f)
		if err != nil && f.scan() == nil {
			if named, ok := row.ParseNamedFloat(bytes.Trim(f.member(at), `"`)); ok {
				return named, nil
			}
		}
		return v, err
	}
}

// sqlTree returns the scalar tree of e. The name of each call includes its SQL type.
func (s *Scope) sqlTree(e *expr.Expr) scalar.Node {
	c := scalar.Call{Fn: "sql." + e.Name + ":" + e.Type.String()}
	switch {
	case e.Op == expr.Literal:
		c.Fn, c.Args = "sql.literal", []scalar.Node{scalar.Const{Type: row.String, Text: e.Text}}
	case e.Op == expr.Field:
		c.Fn, c.Args = "sql.read:"+e.Type.String(), []scalar.Node{s.sqlColumn(e.Name)}
	case e.Op == expr.Part && attributeOf(e) != expr.Tombstone:
		c.Args = []scalar.Node{scalar.Column{Kind: scalar.Attribute, Path: []scalar.Step{{Name: attributeOf(e)}}}}
	}
	for _, arg := range e.Args {
		c.Args = append(c.Args, s.sqlTree(arg))
	}
	return c
}

// ReadsKafkaTimestamp reports whether p reads the Kafka timestamp even if the event time has replaced it.
func (p *Program) ReadsKafkaTimestamp() bool {
	return p.checked != nil && p.checked.Contains(expr.IsKafkaTimestamp)
}

// AsksForTombstones reports whether p reads the attribute that tells a tombstone from other records.
func (p *Program) AsksForTombstones() bool {
	return p.checked != nil && p.checked.Contains(func(e *expr.Expr) bool {
		return e.Op == expr.Part && e.Name == "METADATA" && e.Args[0].Name == expr.Tombstone
	})
}
