package syntax

// This file reads the call of a function whose arguments are tables, which Flink calls a process
// table function:
//
//	FROM hold(input => TABLE tasks PARTITION BY id, on_time => DESCRIPTOR(ts), uid => 'held')

// TableCall is such a call.
type TableCall struct {
	Name Name
	// Function is nil unless the script has declared the function.
	Function *Function
	Args     []Argument
}

// Argument is an argument of a TableCall. It has one of Table, Descriptor and Value, or none for
// the word DEFAULT.
type Argument struct {
	Pos Pos
	// Name is absent for an argument that is passed by position.
	Name  Name
	Table *TableArgument
	// Descriptor has the columns of DESCRIPTOR(...). It is empty but not nil for DESCRIPTOR().
	Descriptor []Name
	Value      *Expr
}

// TableArgument is TABLE t or a subquery, with its PARTITION BY and ORDER BY.
type TableArgument struct {
	// Rows has only Table or Query.
	Rows      *From
	Partition []*Expr
	By        []SortKey
}

// atTableCall reports whether a TableCall comes next. The parser does not know the built-in table
// functions, so that is so for every function that the script has not declared.
func (p *parser) atTableCall() bool {
	if !p.atFunction() {
		return false
	}
	f := p.functions[p.functionName(p.peek(0))]
	return f == nil || f.TakesTables()
}

func (p *parser) tableCall() *TableCall {
	call := &TableCall{Function: p.functions[p.functionName(p.peek(0))]}
	t := p.next()
	call.Name = Name{Pos: t.pos, Text: t.text}
	p.expect("(")
	if !p.is(")") {
		call.Args = commaList(p, p.tableCallArgument)
	}
	p.expect(")")
	return call
}

func (p *parser) tableCallArgument() Argument {
	a := Argument{Pos: p.pos()}
	if p.peek(1).key == "=>" {
		a.Name = p.name()
		p.next()
	}
	switch {
	case p.is("TABLE"), p.atSubquery(0):
		a.Table = p.tableArgument()
	case p.accept("DESCRIPTOR ( )"):
		a.Descriptor = []Name{}
	case p.is("DESCRIPTOR ("):
		p.next()
		a.Descriptor = p.names()
	case !p.accept("DEFAULT"):
		a.Value = p.expr()
	}
	return a
}

// tableArgument reads TABLE t, TABLE(t) or a subquery, and the clauses after it.
func (p *parser) tableArgument() *TableArgument {
	t := &TableArgument{Rows: new(From)}
	p.accept("TABLE")
	if !p.atSubquery(0) && p.accept("(") {
		t.Rows.Table = p.tableName()
		p.expect(")")
	} else {
		p.input(t.Rows)
	}

	if p.accept("PARTITION BY") {
		t.Partition = argumentList(p, p.column)
	}
	if p.accept("ORDER BY") {
		t.By = argumentList(p, p.sortKey)
	}
	return t
}

// afterListedColumn are the tokens that can follow a column in PARTITION BY or ORDER BY.
var afterListedColumn = wordSet(", ) ORDER ASC DESC NULLS")

// argumentList reads the columns of PARTITION BY or ORDER BY within an argument. Without parentheses
// around them, a comma continues the list only before a bare name, which cannot be an argument.
func argumentList[T any](p *parser, element func() T) []T {
	if p.accept("(") {
		list := commaList(p, element)
		p.expect(")")
		return list
	}

	list := []T{element()}
	for p.is(",") && p.isBareName(1) && afterListedColumn[p.peek(2).key] {
		p.next()
		list = append(list, element())
	}
	return list
}

func (p *parser) isBareName(ahead int) bool {
	t := p.peek(ahead)
	return t.kind == quotedToken || t.kind == wordToken && !reserved[t.key] && t.key != "DEFAULT"
}
