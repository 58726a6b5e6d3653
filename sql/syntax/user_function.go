package syntax

import (
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
)

// Function is CREATE FUNCTION.
type Function struct {
	Name   Name
	Params []types.Member
	// TableParams names the Params that are declared as TABLE. Those have no type.
	TableParams []string
	// Returns is an ARRAY of ROW if Table is true.
	Returns types.Type
	Table   bool
	// InGo is true for LANGUAGE GO. Otherwise Options locate a service.
	InGo    bool
	Options []Option
}

func (*Function) statement() {}

// TakesTables reports whether f is called with tables as its arguments; see TableCall.
func (f *Function) TakesTables() bool { return f.TableParams != nil }

// createFunction reads what follows CREATE FUNCTION. The user's function takes precedence over a
// built-in one of the same name. Otherwise a later release that adds such a built-in function would
// change the meaning of the script.
func (p *parser) createFunction() []Statement {
	mayExist := p.accept("IF NOT EXISTS")
	f := &Function{Name: p.tableName()}
	if !p.is("AS") {
		p.signature(f)
	}
	if p.is("RETURN") || p.is("LANGUAGE SQL") || p.is("BEGIN") || p.is("AS (") {
		p.unsupported("a function with a body in SQL", "write the expression in the query, or name it once in a view: "+
			"CREATE VIEW v AS SELECT *, expression AS "+QuoteName(f.Name.Text)+" FROM t")
	}
	if p.is("AS") || p.is("LANGUAGE") && !p.is("LANGUAGE GO") {
		p.unsupported("a function from a class or a module", "run its code in a service, and state its types, as in "+
			"CREATE FUNCTION "+QuoteName(f.Name.Text)+"(x STRING) RETURNS STRING WITH ('url' = 'http://127.0.0.1:8080/f'); "+
			"see docs/sql/user-functions.md")
	}
	f.InGo = p.accept("LANGUAGE GO")
	f.Options = p.withOptions()

	key := strings.ToUpper(f.Name.Text)
	switch {
	case p.functions[key] == nil:
		p.functions[key] = f
		return []Statement{f}
	case !mayExist:
		p.fail(f.Name.Pos, "a function called %s exists already; choose another name", f.Name.Text)
	}
	return nil
}

// signature reads the parameters and RETURNS into f.
func (p *parser) signature(f *Function) {
	p.expect("(")
	if !p.accept(")") {
		f.Params = p.members(")", func(name Name) types.Type {
			if p.accept("TABLE") {
				f.TableParams = append(f.TableParams, name.Text)
				return types.Type{}
			}
			return p.memberType()
		})
	}

	p.expect("RETURNS")
	f.Table = p.accept("TABLE")
	if f.TakesTables() && !f.Table {
		p.fail(p.pos(), "a function with a TABLE parameter returns a table; write RETURNS TABLE (name type, ...)")
	}
	if f.Table {
		p.expect("(")
		f.Returns = types.ArrayOf(p.rowType(")"))
	} else {
		f.Returns = p.dataType()
	}
}

func (p *parser) dropFunction(c *Command) {
	key := strings.ToUpper(c.Name.Text)
	if p.functions[key] == nil && !c.IfExists {
		p.fail(c.Name.Pos, "unknown function %s; write DROP FUNCTION IF EXISTS", c.Name.Text)
	}
	delete(p.functions, key)
}

// userCall reads the arguments of a call of the user's function f. The checker recognizes built-in
// functions by Expr.Text, so this call gets the Text "the function NAME", which none of them has.
func (p *parser) userCall(at Pos, f *Function) *Expr {
	if f.TakesTables() {
		p.fail(at, "%s takes a table; write FROM %[1]s(TABLE t PARTITION BY id)", f.Name.Text)
	}
	var args []*Expr
	if !p.is(")") {
		args = commaList(p, p.expr)
	}
	p.expect(")")

	e := p.call(at, "the function "+f.Name.Text, args...)
	e.Function = f
	return e
}

// tableFunction reads what follows TABLE( in FROM.
func (p *parser) tableFunction() *Expr {
	if p.peek(1).key != "(" {
		p.expected("the call of a table function")
	}

	e := p.function()
	e.InFrom = true
	p.expect(")")
	return e
}
