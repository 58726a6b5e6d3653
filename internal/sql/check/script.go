// Package check resolves the names and the types of a parsed script. Its result is a graph of relations
// whose expressions read records, so that package lower has only to name and write the operators.
package check

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/sql/connector"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// maxRelations limits the tables and queries of a script.
const maxRelations = 500

// maxColumns limits the columns of a table or a query.
const maxColumns = 1000

// Script is a checked script.
type Script struct {
	Session connector.Session
	Tables  []*Table
	// Functions has the functions of CREATE FUNCTION by name.
	Functions map[string]*syntax.Function
	// SuppliesValues is true if the script has a call such as RAND(), which is lowered like those.
	SuppliesValues bool
	// Inserts are the INSERT statements outside EXPLAIN.
	Inserts []*Output
	// Last has the outputs of the last SELECT or EXPLAIN, and LastPos its position.
	Last    []*Output
	LastPos syntax.Pos
	Explain bool

	// named has the tables and views.
	named []binding
}

// builder has the state that all steps of a script share.
type builder struct {
	*binder
	session connector.Session
	// runsOnce is true for a query over finite input, whose state nothing restores.
	runsOnce bool
	forms    streamForms
	// relations counts the tables and queries so far.
	relations int
	// missingBounds counts the errors that a copy of each record for each window would avoid.
	missingBounds int
	// joinHints has the entries of STATE_TTL that a regular join has used.
	joinHints map[syntax.Pos]bool
}

// newBuilder returns the state before the first statement.
func newBuilder(session connector.Session, report *syntax.Report) *builder {
	return &builder{
		binder:    &binder{Report: report, zone: sessionZone(session.Zone)},
		session:   session,
		forms:     streamForms{expanded: map[*syntax.Window]bool{}},
		joinHints: map[syntax.Pos]bool{},
	}
}

// checker walks the statements of a script, and the queries that they nest.
type checker struct {
	*builder
	script Script
	tables discovery
	// visible has the tables and views, and then the entries of the enclosing WITH clauses.
	visible    []binding
	viewInputs viewInputs
	// views has the views that may have a further form.
	views map[*Relation]*declaredView
	// final is true if the caller sorts the rows of a SELECT statement.
	final bool

	checked       checkedInputs
	derivedTables int
}

// binding gives a relation a name. The relation is nil after an error.
type binding struct {
	name     string
	relation *Relation
}

// Check parses and checks a script. It returns nil if it has reported an error. With final,
// the caller applies Output.Order. known may be nil.
func Check(text syntax.Source, known *Catalog, final bool, report *syntax.Report) *Script {
	statements, err := syntax.Parse(text)
	if err != nil {
		report.Errors = append(report.Errors, *err)
		return nil
	}
	b := newBuilder(connector.ParseSession(connector.Settings(statements, report), report), report)
	b.runsOnce = final
	c := checker{
		builder: b, script: Script{Session: b.session}, tables: discovery{builder: b}, final: final,
		viewInputs: newViewInputs(), views: map[*Relation]*declaredView{}, checked: checkedInputs{},
	}
	if known != nil {
		c.tables.Catalog = *known
	}

	undeclared := slices.Clone(c.tables.Files)
	for _, s := range statements {
		switch s := s.(type) {
		case *syntax.Explain:
			c.runsOnce, c.tables.InMemory, c.tables.RenamesTopics = false, false, false
		case *syntax.Insert:
			c.tables.inserted = append(c.tables.inserted, s.Table)
		case *syntax.CreateTable:
			undeclared = slices.DeleteFunc(undeclared, func(name string) bool { return name == c.tables.fileOf(s.Name) })
		}
	}
	for _, name := range undeclared {
		c.statement(&syntax.CreateTable{Name: syntax.Name{Text: name}})
	}
	for _, s := range statements {
		c.statement(s)
		if c.exhausted() || c.relations > maxRelations {
			break
		}
	}
	if len(report.Errors) > 0 {
		return nil
	}
	if c.script.Explain && c.script.Last == nil {
		c.script.Last = c.script.Inserts
	}
	if !c.runsOnce {
		c.warnOfAgingRows(slices.Concat(c.script.Inserts, c.script.Last))
	}
	c.script.Tables = c.tables.all
	c.script.named = c.visible
	c.script.SuppliesValues = c.suppliesValues
	return &c.script
}

func (c *checker) statement(statement syntax.Statement) {
	c.viewInputs.current = nil
	switch s := statement.(type) {
	case *syntax.CreateTable:
		createTable(c, s)
	case *syntax.Function:
		c.script.declareFunction(s, c.Report)
	case *syntax.Show:
		c.WarnOnce(s.Pos, "a script skips SHOW and DESCRIBE; to see their output, pipe it into weir sql")
	case *syntax.Drop:
		dropName(c, s)
	case *syntax.View:
		if c.isNew(s.Name, s.IfNotExists) {
			declareView(c, s)
			c.viewInputs.of[c.visible[len(c.visible)-1].relation] = c.viewInputs.current
		}
	case *syntax.Insert:
		c.addInsert(s)
	case *syntax.Select:
		out, _ := inEitherForm(c, func() *Output { return c.result(s, true) })
		c.script.Last, c.script.LastPos, c.script.Explain = []*Output{out}, s.Pos, false
	case *syntax.Explain:
		c.script.Last, c.script.LastPos, c.script.Explain = nil, s.Pos, true
		for _, explained := range s.Statements {
			out, _ := inEitherForm(c, func() *Output { return c.output(explained) })
			c.script.Last = append(c.script.Last, out)
		}
	}
}

func (c *checker) declare(name syntax.Name, r *Relation) {
	c.visible = append(c.visible, binding{name.Text, r})
}

func (c *checker) isNew(name syntax.Name, mayExist bool) bool {
	exists := slices.ContainsFunc(c.visible, func(b binding) bool { return b.name == name.Text })
	if exists && !mayExist {
		c.Errorf(name.Pos, "a table or a view called %s exists already; choose another name", name.Text)
	}
	return !exists
}

// lookup returns the innermost relation with a name, or nil after an error.
func (c *checker) lookup(name syntax.Name) *Relation {
	byName := map[string]*Relation{}
	for _, b := range c.visible {
		byName[b.name] = b.relation
	}
	names := slices.Sorted(maps.Keys(byName))
	if c.tables.Topic != nil && len(matches(name, names)) == 0 {
		return c.tables.topic(name, names)
	}
	if i := c.find("table", name, names); i >= 0 {
		return c.viewInputs.use(name, byName[names[i]], c.Report)
	}
	return nil
}

// admit counts a table or a query, and reports whether the script is within its limits.
func (b *builder) admit(at syntax.Pos, columns int) bool {
	b.relations++
	if b.relations == maxRelations+1 || columns > maxColumns {
		b.Errorf(at, "a script may have %d tables and queries, each with %d columns", maxRelations, maxColumns)
	}
	return b.relations <= maxRelations && columns <= maxColumns
}

func (c *checker) view(name string, v *syntax.View) *Relation {
	r := limited(c.builder, withoutOrder(c.builder, c.block(name, v.Query)))
	if r != nil {
		c.rename(r.Columns, v.Columns)
	}
	return r
}
