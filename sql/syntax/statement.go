package syntax

import (
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
)

// Drop is DROP TABLE or DROP VIEW.
type Drop struct {
	Name           Name
	View, IfExists bool
}

func (*Drop) statement() {}

// Unset is RESET in a script. Key is empty for all keys.
type Unset struct {
	Pos Pos
	Key string
}

func (*Unset) statement() {}

// Show is SHOW or DESCRIBE in a script.
type Show struct{ Pos Pos }

func (*Show) statement() {}

// skipShow reads the rest of SHOW or DESCRIBE. It stops at a word that begins another statement,
// so that a missing semicolon cannot hide that statement.
func (p *parser) skipShow() {
	ends := wordSet("; ALTER BEGIN CREATE DROP EXECUTE EXPLAIN INSERT RESET SELECT SET USE WITH")
	for !p.done() && !ends[p.peek(0).key] {
		p.next()
	}
}

// statement reads one statement, without its semicolon. It returns several for a statement set, and
// none for a statement that only the parser needs, such as USE. Each statement starts new labels
// for calls such as RAND(), which tell those calls apart; see callSites.
func (p *parser) statement() []Statement {
	p.refuse(unsupportedStatements)
	p.restartSites()
	switch at := p.pos(); {
	case p.is("CREATE"):
		return p.create()
	case p.accept("USE CATALOG"):
		p.useCatalog()
		return nil
	case p.accept("USE"):
		p.namespace.current = p.database()
		return nil
	// ADD JAR is ignored. The connectors are built in, and a function from a JAR gets an error at
	// its CREATE FUNCTION.
	case p.accept("ADD JAR"):
		p.text()
		return nil
	case p.accept("ALTER TABLE"):
		return []Statement{p.alterTable()}
	case p.accept("SHOW CREATE", "SHOW", "DESCRIBE", "DESC"):
		p.skipShow()
		return []Statement{&Show{at}}
	case p.is("DROP"):
		return p.drop()
	case p.accept("SET"):
		return []Statement{p.setting()}
	case p.is("RESET"):
		return []Statement{&Unset{Pos: at, Key: p.command().Name.Text}}
	case p.accept("EXPLAIN PLAN FOR", "EXPLAIN"):
		if p.done() || p.is(";") {
			return []Statement{&Explain{Pos: at}}
		}
		return []Statement{&Explain{Pos: at, Statements: p.runnable()}}
	}
	return p.runnable()
}

// create reads a CREATE statement. It returns nothing for a database or a catalog, which only
// p.namespace records.
func (p *parser) create() []Statement {
	switch {
	case p.accept("CREATE TABLE", "CREATE OR REPLACE TABLE"):
		return []Statement{p.createTable(false)}
	case p.accept("CREATE TEMPORARY TABLE"):
		return []Statement{p.createTable(true)}
	case p.accept("CREATE VIEW", "CREATE TEMPORARY VIEW", "CREATE OR REPLACE VIEW"):
		return []Statement{p.createView()}
	case p.accept("CREATE MATERIALIZED VIEW", "CREATE OR REPLACE MATERIALIZED VIEW"):
		return []Statement{p.createMaterializedView()}
	case p.accept("CREATE INDEX"):
		return []Statement{p.createIndex()}
	case p.accept("CREATE FUNCTION", "CREATE TEMPORARY FUNCTION", "CREATE TEMPORARY SYSTEM FUNCTION"):
		return p.createFunction()
	case p.accept("CREATE DATABASE IF NOT EXISTS", "CREATE DATABASE"):
		p.database()
		p.comment()
	case p.accept("CREATE CATALOG IF NOT EXISTS", "CREATE CATALOG"):
		p.createCatalog()
	case p.accept("CREATE"):
		p.expected("TABLE, VIEW, INDEX or FUNCTION")
	}
	return nil
}

func (p *parser) setting() *Option {
	option := p.option()
	if !p.done() && !p.is(";") {
		p.fail(p.pos(), "expected a semicolon after the value")
	}
	return &option
}

// drop reads a DROP statement. It returns nothing for a function, because the parser itself
// resolves the names of functions.
func (p *parser) drop() []Statement {
	c := p.command()
	if c.Action == DropFunction {
		p.dropFunction(c)
		return nil
	}
	return []Statement{&Drop{Name: c.Name, View: c.Action == DropView, IfExists: c.IfExists}}
}

// runnable reads a query, an INSERT or a statement set.
func (p *parser) runnable() (list []Statement) {
	p.accept("EXECUTE")
	switch {
	case p.accept("STATEMENT SET BEGIN", "BEGIN STATEMENT SET ;"):
		for p.is("INSERT") {
			p.restartSites()
			list = append(list, p.insert())
			p.expect(";")
		}
		p.expect("END")
		return list
	case p.is("INSERT"):
		return []Statement{p.insert()}
	case p.is("SELECT"), p.is("WITH"), p.is("("), p.is("VALUES"):
		return []Statement{p.query()}
	}
	hint := nearest.Hint(p.peek(0).key, []string{"CREATE", "INSERT", "SELECT", "WITH", "SET", "EXPLAIN"})
	p.fail(p.pos(), "expected a statement such as SELECT, found %s%s", p.peek(0), hint)
	return nil
}

func (p *parser) insert() *Insert {
	p.expect("INSERT INTO")
	s := &Insert{Table: p.targetName()}
	// A parenthesis here opens either the query or a list of columns.
	if !p.is("( SELECT") && !p.is("( WITH") && !p.is("( (") && !p.is("( VALUES (") {
		s.Columns = p.names()
	}
	s.Query = p.query()
	if p.accept("ON CONFLICT") {
		p.onConflict(s)
	}
	return s
}

func (p *parser) createView() *View {
	v := &View{IfNotExists: p.accept("IF NOT EXISTS"), Name: p.tableName(), Columns: p.names()}
	p.comment()
	if p.is("WITH (") {
		p.fail(p.pos(), "a plain view has no options; write CREATE MATERIALIZED VIEW")
	}
	p.expect("AS")
	v.Query = p.query()
	return v
}

func (p *parser) comment() {
	if p.accept("COMMENT") {
		p.text()
	}
}

func (p *parser) option() Option {
	o := Option{Pos: p.pos(), Key: p.text()}
	if !p.accept("=") {
		p.fail(p.pos(), "expected = after the key")
	}
	o.Value = p.text()
	return o
}

// withOptions reads an optional WITH (...).
func (p *parser) withOptions() []Option { return p.optionsAfter("WITH") }

func (p *parser) optionsAfter(keyword string) []Option {
	if !p.accept(keyword+" (") || p.accept(")") {
		return nil
	}

	options := commaList(p, p.option)
	if !p.accept(")") {
		p.fail(p.pos(), "expected a comma or ) after the value")
	}
	return options
}

// createTable reads what follows CREATE TABLE. DISTRIBUTED may stand before PARTITIONED BY or after
// it.
func (p *parser) createTable(isTemporary bool) *CreateTable {
	t := &CreateTable{IfNotExists: p.accept("IF NOT EXISTS")}
	d, name := p.qualifiedName()
	if p.accept("(") {
		p.tableElements(t)
	}
	p.comment()
	p.distribution(t)
	if p.accept("PARTITIONED BY") {
		if !p.is("(") {
			p.expected("(")
		}
		t.PartitionedBy = p.names()
	}
	p.distribution(t)
	t.Options = p.withOptions()

	if _, hasConnector := optionOf(t.Options, "connector"); isTemporary || hasConnector || !p.namespace.isIceberg(d) {
		t.Name = p.bareName(d, name)
	} else {
		t.Stored = p.declareIcebergTable(d, name)
		t.Name = t.Stored.nameAt(name.Pos)
	}

	if p.accept("LIKE") {
		t.Like = p.like()
	} else if p.accept("AS") {
		t.Query = p.query()
	}
	return t
}

// tableElements reads a list up to its closing parenthesis.
func (p *parser) tableElements(t *CreateTable) {
	for more := true; more; more = p.accept(",") {
		p.tableElement(t)
	}
	if !p.accept(")") {
		p.expected("a comma or )")
	}
}

// tableElement reads a PRIMARY KEY, a WATERMARK or a column into t. It skips the name in CONSTRAINT
// name PRIMARY KEY.
func (p *parser) tableElement(t *CreateTable) {
	if p.peek(2).key == "PRIMARY" && p.accept("CONSTRAINT") {
		p.name()
	}
	switch at := p.pos(); {
	case p.accept("PRIMARY KEY"):
		if !p.is("(") {
			p.expected("(")
		}
		p.primaryKey(t, p.names())
	case p.accept("WATERMARK FOR"):
		if t.Watermark != nil {
			p.fail(at, "the table has a WATERMARK already; remove one")
		}
		t.TimeColumn = p.name()
		p.expect("AS")
		t.Watermark = p.expr()
	default:
		t.Columns = append(t.Columns, p.columnDef(t))
		p.comment()
	}
}

func (p *parser) primaryKey(t *CreateTable, columns []Name) {
	if t.PrimaryKey != nil {
		p.fail(p.pos(), "the table has a PRIMARY KEY already; list all its columns in one")
	}
	t.PrimaryKey = columns
	p.accept("NOT ENFORCED")
}

// wordsSince returns the tokens that were read since the index first, each in its normalized
// spelling (token.key) and after a space.
func (p *parser) wordsSince(first int) string {
	var words strings.Builder
	for i := first; i < min(p.at, len(p.tokens)); i++ {
		words.WriteString(" " + p.tokens[i].key)
	}
	return words.String()
}

// columnDef reads a computed, a metadata or a physical column. A PRIMARY KEY after its type goes to
// t.
func (p *parser) columnDef(t *CreateTable) ColumnDef {
	c := ColumnDef{Name: p.name()}
	if p.accept("AS") {
		c.Computed = p.columnValue()
		return c
	}
	first := p.at
	// While dataType reads the type, it collects numbers such as the 20 of VARCHAR(20) in these
	// fields.
	p.lengths, p.timeDigits, p.singles = nil, nil, nil
	c.Type = p.dataType()
	c.Lengths, c.TimeDigits, c.Singles = p.lengths, p.timeDigits, p.singles
	c.Spelling = p.wordsSince(first)
	c.NotNull = !p.accept("NULL") && p.accept("NOT NULL")
	if p.accept("METADATA") {
		c.Metadata = c.Name.Text
		if p.accept("FROM") {
			c.Metadata = p.text()
		}
		c.Virtual = p.accept("VIRTUAL")
	}
	if p.accept("PRIMARY KEY") {
		p.primaryKey(t, []Name{c.Name})
	}
	return c
}

// Subject returns the table or the view that a statement declares or writes.
func Subject(s Statement) (kind string, name Name) {
	switch s := s.(type) {
	case *CreateTable:
		return "table", s.Name
	case *View:
		return "view", s.Name
	case *Insert:
		return "insert", s.Table
	}
	return "", Name{}
}
