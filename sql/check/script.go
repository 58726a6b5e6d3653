package check

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/check/ranks"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// Script is a checked script.
type Script struct {
	Session connector.Session
	Tables  []*tabledef.Table
	// Functions has the functions of CREATE FUNCTION by name.
	Functions map[string]*syntax.Function
	// SuppliesValues is true if the script calls a function such as RAND(). The plan then gets a
	// separate operator that computes the value, as it does for a call of a user's function.
	SuppliesValues bool
	// Variables are those that the script reads with env().
	Variables envref.Variables
	// DigitsMatter is true if the script has a type such as TIMESTAMP(6), which Catalog.InMillis
	// would cut to milliseconds. Package lower then also builds that form of the pipeline.
	DigitsMatter bool
	// Inserts are the INSERT statements outside EXPLAIN, and the materialized views with a topic.
	Inserts []*relation.Output
	Indexes []Index
	// Last has the outputs of the last SELECT or EXPLAIN, and LastPos its position.
	Last    []*relation.Output
	LastPos syntax.Pos
	// Explain is true if that last statement is an EXPLAIN.
	Explain bool
	// JoinOrder describes the joins in the order that was checked.
	JoinOrder JoinOrder

	// named has the tables and views.
	named []binding
	// subjects has the name of the table or view that each statement declares or writes, if any.
	subjects []syntax.Name
}

func (s *Script) noteSubject(statement syntax.Statement) {
	if kind, name := syntax.Subject(statement); kind != "" {
		s.subjects = append(s.subjects, name)
	}
}

// SubjectAt returns the table or the view of the statement at a position, or "".
func (s *Script) SubjectAt(at syntax.Pos) string {
	for _, name := range slices.Backward(s.subjects) {
		if name.Pos <= at {
			return name.Text
		}
	}
	return ""
}

// checker walks the statements of a script, and the queries that they nest.
type checker struct {
	*clause.Builder
	script Script
	tables catalog.Tables
	// visible has the tables and views, and then the entries of the enclosing WITH clauses.
	visible    []binding
	viewInputs viewInputs
	// views has the views that may differ in the second form; see streams.go.
	views map[*relation.Relation]*declaredView
	// final is true if the caller sorts the rows of a SELECT statement. Builder.RunsOnce starts with
	// the same value, but an EXPLAIN clears only RunsOnce.
	final bool

	// checked has the inputs that rewritten queries read, and derivedTables counts the derived
	// tables to give each its own qualifier; see derived.go.
	checked       checkedInputs
	derivedTables int
	// trial notes the joins that could be lookups, and may convert them; see lookup_advice.go.
	trial *lookupTrial
	// sides has the latest checked input for each side of a join. findOrders reads it.
	sides map[*syntax.From]*clause.Input
}

// binding gives a relation a name. The relation is nil after an error.
type binding struct {
	name     string
	relation *relation.Relation
}

// Check parses and checks a script. It returns nil if it has reported an error. known may be nil.
// final is true for a script that runs once over finite input, whose caller sorts the final rows by
// Output.Order.
//
// After an error, Check tries the script again with some joins as lookups, to improve the message;
// see lookup_advice.go.
func Check(text syntax.Source, known *catalog.Catalog, final bool, report *syntax.Report) *Script {
	written := new(lookupTrial)
	script := checkWith(text, known, final, report, written)
	if script == nil && written.joins != nil {
		suggestLookups(text, report.Errors, func(trial *lookupTrial) []syntax.Error {
			var other syntax.Report
			checkWith(text, known, final, &other, trial)
			return other.Errors
		})
	}
	return script
}

// checkWith parses and checks a whole script. It returns nil if report has errors afterwards.
func checkWith(
	text syntax.Source, known *catalog.Catalog, final bool, report *syntax.Report, trial *lookupTrial,
) *Script {
	digits := &syntax.Digits{Keep: known == nil || !known.InMillis}
	statements, err := syntax.ParseWith(text, digits)
	if err != nil {
		report.Errors = append(report.Errors, *err)
		return nil
	}
	b := clause.NewBuilder(connector.ParseSession(connector.Settings(statements, report), report), report)
	b.RunsOnce, b.Digits = final, digits
	c := checker{
		Builder: b, script: Script{Session: b.Session}, tables: catalog.Tables{Builder: b}, final: final,
		viewInputs: newViewInputs(), views: map[*relation.Relation]*declaredView{}, checked: checkedInputs{},
		sides: map[*syntax.From]*clause.Input{}, trial: trial,
	}
	if known != nil {
		c.tables.Catalog = *known
	}

	// A first pass finds what later statements imply for earlier ones, and the input files that no
	// CREATE TABLE declares. Each such file becomes a table without declared columns.
	undeclared := slices.Clone(c.tables.Files)
	for _, s := range statements {
		switch s := s.(type) {
		case *syntax.Explain:
			// EXPLAIN shows the plan of a job, even if the caller would run the script once.
			c.RunsOnce, c.tables.InMemory, c.tables.RenamesTopics = false, false, false
		case *syntax.Insert:
			c.tables.Inserted = append(c.tables.Inserted, s.Table)
		case *syntax.CreateTable:
			undeclared = slices.DeleteFunc(undeclared, func(name string) bool { return name == c.tables.FileOf(s.Name) })
		}
	}
	for _, name := range undeclared {
		c.statement(&syntax.CreateTable{Name: syntax.Name{Text: name}})
	}
	for _, s := range statements {
		c.script.noteSubject(s)
		c.statement(s)
		if c.Exhausted() || c.Relations > clause.MaxRelations {
			break
		}
	}
	// The caller may ask for the rows of a view (Catalog.Observed), which is declared by now.
	c.observe()
	if len(report.Errors) > 0 {
		return nil
	}
	// An EXPLAIN without statements of its own explains all INSERT statements of the script.
	if c.script.Explain && c.script.Last == nil {
		c.script.Last = c.script.Inserts
	}
	if !c.RunsOnce {
		c.warnOfAgingRows(slices.Concat(c.script.Inserts, c.script.Last))
	}
	warnOfUnreadViews(&c)
	c.script.Tables = c.tables.All
	c.script.DigitsMatter = digits.Matter
	c.script.named = c.visible
	c.script.SuppliesValues, c.script.Variables = c.SuppliesValues, c.Variables
	return &c.script
}

// statement checks one statement, and adds what it declares or writes to the checker and its
// script.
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
			createView(c, s)
		}
	case *syntax.Index:
		createIndex(c, s)
	case *syntax.Insert:
		c.addInsert(s)
	case *syntax.Select:
		// true: the caller will show these rows, so ORDER BY and LIMIT may be left to it.
		out, _ := inEitherForm(c, func() *relation.Output { return c.result(s, true) })
		c.script.Last, c.script.LastPos, c.script.Explain = []*relation.Output{out}, s.Pos, false
	case *syntax.Explain:
		c.script.Last, c.script.LastPos, c.script.Explain = nil, s.Pos, true
		for _, explained := range s.Statements {
			out, _ := inEitherForm(c, func() *relation.Output { return c.output(explained) })
			c.script.Last = append(c.script.Last, out)
		}
	}
}

func (c *checker) declare(name syntax.Name, r *relation.Relation) {
	c.visible = append(c.visible, binding{name.Text, r})
}

// isNew reports whether no table or view has the name yet. A duplicate is an error, unless mayExist
// is true for IF NOT EXISTS.
func (c *checker) isNew(name syntax.Name, mayExist bool) bool {
	exists := slices.ContainsFunc(c.visible, func(b binding) bool { return b.name == name.Text })
	if exists && !mayExist {
		c.Errorf(name.Pos, "a table or a view called %s exists already; choose another name", name.Text)
	}
	return !exists
}

// lookup returns the innermost relation with a name, or nil after an error. If the script does not
// declare the name and the caller has set Catalog.Topic, it is tried as the name of a Kafka topic.
func (c *checker) lookup(name syntax.Name) *relation.Relation {
	byName := map[string]*relation.Relation{}
	for _, b := range c.visible {
		byName[b.name] = b.relation
	}
	names := slices.Sorted(maps.Keys(byName))
	if c.tables.Topic != nil && len(syntax.MatchNames(name, names)) == 0 {
		return c.tables.UndeclaredTopic(name, names)
	}
	if i := c.Find("table", name, names); i >= 0 {
		return c.viewInputs.use(name, byName[names[i]], c.Report)
	}
	return nil
}

// view checks the query of a view or of an entry of WITH, and applies its list of column names.
// The names of its steps get name as their prefix. It returns nil after an error.
func (c *checker) view(name string, v *syntax.View) *relation.Relation {
	r := ranks.Limited(c.Builder, ranks.WithoutOrder(c.Builder, c.block(name, v.Query)))
	if r != nil {
		c.Rename(r.Columns, v.Columns)
	}
	return r
}
