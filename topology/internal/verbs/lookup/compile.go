package lookup

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/expression"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/recipe"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/endpoint"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/verbs/call"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// This file compiles the section lookup: which table of which database, by which key, and what a
// result looks like. enricher.go does the work for each record.

const (
	defaultBatch, maxBatch              = 1000, 10_000
	defaultCacheRows, defaultCacheBytes = 100_000, 32 << 20
)

// lookup is one compiled operator.
type lookup struct {
	table dblookup.Options
	// api is nil for a database. Otherwise table has no Database.
	api *api
	// by has an expression for each of table.Key, and keep one for each field of lookup.keep.
	by, keep []verb.Expression
	// found describes a row of the table. result has the kept fields, and then the same columns.
	found  row.Schema
	result format.Shape
	conditions
	pick

	// outer is true for type: left. collects is true if lookup.into is set, which puts all matches
	// into one list. overTable is true if the input is a table.
	outer, collects, overTable bool
	cache                      cacheLimits
	// unique is true if a second match is an error.
	unique bool
}

// compiler fills a lookup.
type compiler struct {
	*verb.Compiler
	*lookup
	section verb.Arg
}

// compile compiles a lookup in a database, or in the rows of lookup.stand_in if those are given.
func compile(vc *verb.Compiler) verb.Compiled {
	c := newCompiler(vc)
	out := c.output()

	if given := c.section.Get("stand_in"); given.Given() {
		rows, err := newStandIn(&c.table, given.Text)
		if err != nil {
			c.Errorf(given, "%v", err)
		}
		return c.compiled(out, &store{finder: rows, lookup: c.lookup})
	}

	var rows call.Store
	if c.api != nil {
		rows = newAPIStore(c.lookup)
	} else {
		rows = &store{finder: dblookup.New(c.table), lookup: c.lookup}
	}
	compiled := c.compiled(out, rows)
	compiled.Probe = rows.Probe
	return compiled
}

// system names the kind of server that has the rows, such as PostgreSQL, and title names the table.
func (l *lookup) system() (system, title string) {
	if l.api != nil {
		return "HTTP", "API " + l.table.Name.String()
	}
	return l.table.Database.Label(), l.table.Title()
}

// newCompiler reads the options that describe the table, its key and the cache. Those that describe
// the results are read later, by the method output.
func newCompiler(vc *verb.Compiler) *compiler {
	section := vc.Args.Get(Name)
	c := &compiler{Compiler: vc, section: section, lookup: &lookup{
		outer: section.Get("type").Text == "left", collects: section.Get("into").Given(), overTable: vc.In.Table,
	}}
	// A row of a table keeps its key, so it can have only one result, unless lookup.into collects the
	// matches in one list.
	c.unique = section.Get("unique").Text == "true" || c.overTable && !c.collects
	if c.overTable && c.HasKey {
		c.Errorf(c.Args.Get("key"), "the input is a table, whose rows keep their keys; remove key, and use lookup.by")
	}

	c.readDatabase()
	c.readColumns()
	c.readKey()
	if c.api != nil {
		c.readPlaceholders(section.Get(endpoint.APIKey))
	}
	c.readCache(section.Get("cache"))
	return c
}

// compiled returns the compiled operator, which gets its answers from rows. Over a table, it also
// stores its results.
func (c *compiler) compiled(out *verb.Output, rows call.Store) verb.Compiled {
	limits := call.FetchLimits{Batch: defaultBatch, Fetches: dblookup.Connections, Timeout: c.table.Timeout}
	if c.api != nil {
		limits.Batch, limits.Fetches = defaultAPIBatch, c.api.requests
	}
	if batch := c.section.Get("batch"); batch.Given() {
		limits.Batch = int(c.Int(batch, 1, maxBatch))
	}
	limits.Retry = c.readRetry()
	fetcher, l := call.NewFetcher(rows, limits), c.lookup
	system, title := c.system()

	// Idempotent means that a repeated record has no further effect on the database, although it may
	// find other rows (Nondeterminism). RejectsCleanly means that a record which goes to on_error has
	// no result. That does not hold over a table, where the rejected row's former result is deleted.
	compiled := verb.Compiled{
		Output: out, OnlyExpressions: true, Async: true, Does: c.describe(),
		Traits: verb.Traits{Idempotent: true, RejectsCleanly: !c.overTable, Nondeterminism: &verb.Nondeterminism{
			Kind: Name, Cause: c.section,
			Text: fmt.Sprintf("A record gets the rows that the %s has when it is looked up, "+
				"so a replay can find other rows. A join by event time with a topic of the table's changes is "+
				"repeatable.", title),
		}},
		New: func(ctx *verb.Context) (verb.Operator, error) {
			e, err := newEnricher(ctx, l)
			if err != nil {
				return nil, err
			}
			return fetcher.New(ctx, e)
		},
	}
	compiled.Traits.Label = system + " lookup"
	compiled.Traits.OnlyReads = true
	if c.unique || c.collects || c.picks() {
		compiled.Traits.Results = verb.OneAtMost
	}
	stage.StoreResults(&compiled, &c.In)
	return compiled
}

// describe returns the description of the operator. It omits the options in which the instances of
// one job may differ (localKeys). Of the section mysql, it keeps local_times, which changes the
// results.
func (c *compiler) describe() string {
	shared := slices.DeleteFunc(slices.Clone(c.section.Items), func(a verb.Arg) bool {
		return slices.Contains(localKeys, a.Name)
	})
	if local := c.section.Get("mysql").Get("local_times"); local.Given() {
		shared = append(shared, local)
	}
	return args.Describe("look up in "+c.table.Name.String(), verb.Arg{Items: shared})
}

func (c *compiler) readDatabase() {
	if section := c.section.Get(endpoint.APIKey); section.Given() {
		c.readAPI(section)
		return
	}

	c.table = endpoint.ParseTable(c.Compiler, c.section)
	c.table.Timeout = service.DefaultTimeout
	if timeout := c.section.Get("timeout"); timeout.Given() {
		c.table.Timeout = c.Duration(timeout, time.Second)
	}
}

// readColumns compiles lookup.columns and lookup.unpadded. A column with an invalid type is still
// added, so that its uses cause no further errors about an unknown name.
func (c *compiler) readColumns() {
	for _, a := range c.section.Get("columns").Items {
		t, err := parseColumnType(a.Text)
		if err == nil && c.api == nil {
			err = c.table.Database.CheckColumn(a.Name)
		}
		if err != nil {
			c.Errorf(a, "%v", err)
		}

		t = cmp.Or(t, new(schema.Type))
		c.table.Columns = append(c.table.Columns, schema.Field{Name: a.Name, Type: t})
		c.found.Columns = append(c.found.Columns, row.Column{Name: a.Name, Type: scalar.Storage(t)})
	}

	for _, a := range c.section.Get("unpadded").Items {
		if c.found.Index(a.Text) < 0 {
			c.Errorf(a, "%s is not in lookup.columns", a.Text)
		}
		c.table.Unpadded = append(c.table.Unpadded, a.Text)
	}
}

// parseColumnType accepts the types that a pipeline file can declare for a field, and also time and
// bytes.
func parseColumnType(text string) (*schema.Type, error) {
	if text == "time" || text == "bytes" {
		return schemas.ParseType(text)
	}
	return schemas.ParseDeclared(text)
}

// readKey compiles lookup.by: the columns by which rows are found, each with its expression.
func (c *compiler) readKey() {
	by := c.section.Get("by")
	if len(by.Items) == 0 {
		c.Errorf(by, "is empty, expected a column with an expression, such as {id: customer_id}")
	}

	for _, a := range by.Items {
		i := c.found.Index(a.Name)
		if i < 0 || c.found.Columns[i].Type == row.Any {
			c.Errorf(a, "%s needs a type other than any in lookup.columns", a.Name)
		} else if value := c.Expression(a); value != nil {
			c.table.Key = append(c.table.Key, c.table.Columns[i])
			c.by = append(c.by, value)
		}
	}
}

// readCache compiles lookup.cache. Without that section, the limits stay zero and nothing is
// cached.
func (c *compiler) readCache(section verb.Arg) {
	if !section.Given() {
		return
	}

	c.cache = cacheLimits{
		rows: defaultCacheRows, bytes: defaultCacheBytes, ttl: forever, idle: forever,
		missing: section.Get("missing").Text != "false",
	}
	if ttl := section.Get("ttl"); ttl.Text != "forever" {
		c.cache.ttl = c.Duration(ttl, time.Millisecond)
	}
	if idle := section.Get("idle"); idle.Given() {
		c.cache.idle = c.Duration(idle, time.Millisecond)
	}
	if rows := section.Get("rows"); rows.Given() {
		c.cache.rows = c.Int(rows, 1, math.MaxInt64)
	}
	if size := section.Get("size"); size.Given() {
		n, err := humanize.ParseBytes(size.Text)
		if err != nil || n < humanize.KiByte || n > humanize.TiByte {
			c.Errorf(size, "%q is not a size from 1KiB to 1TiB, expected one such as 64MiB", size.Text)
		}
		c.cache.bytes = int64(n)
	}
}

// output compiles the results and their conditions. A result has the fields of lookup.keep, and
// then the columns of the table. With lookup.into, the output has only one field, the list of the
// results.
//
// The verb.Origin of each field says how it is computed, so that a later edit can be compared with
// it. Checkpoints store the wording of the origins, so it must not change.
func (c *compiler) output() *verb.Output {
	var columns []verb.Column
	add := func(column verb.Column) {
		columns = append(columns, column)
		c.result.Fields.Columns = append(c.result.Fields.Columns, row.Column{Name: column.Name, Type: column.Type})
		c.result.Types.Value = scalar.With(c.result.Types.Value, column.Origin.Type, column.Name)
	}
	c.result.Format = format.Row

	for _, a := range c.section.Get("keep").Items {
		if value, ok := c.Expression(a).(*expression.Program); ok {
			c.keep = append(c.keep, value)
			origin := &verb.Origin{From: []verb.Expression{value}, Means: c.Meaning(value), Type: value.StaticType()}
			origin.Recipe = &recipe.Recipe{Expression: value}
			add(verb.Column{Name: a.Name, Type: value.Type(), Origin: origin})
		}
	}

	source := c.meaningOfRows()
	for i, f := range c.table.Columns {
		name := c.section.Get("prefix").Text + f.Name
		if c.result.Fields.Index(name) >= 0 {
			c.Errorf(c.section.Get("keep").Get(name), "is also the name of a column; rename it, or set lookup.prefix")
		}
		origin := &verb.Origin{From: c.by, Means: f.Name + " of " + source, Type: f.Type, Recipe: c.recipeOf(f.Name)}
		add(verb.Column{Name: name, Type: c.found.Columns[i].Type, Origin: origin})
	}
	c.readConditions()
	c.readPick()

	if c.collects {
		origin := &verb.Origin{From: slices.Concat(c.by, c.keep), Means: "results of " + source}
		origin.Recipe = &recipe.Recipe{Function: "lookup results", Operands: map[string]*recipe.Recipe{}}
		for i, column := range columns {
			origin.Recipe.Operands[fmt.Sprint(i, " ", column.Name)] = column.Origin.Recipe
			origin.Means += "; " + column.Name + " = " + column.Origin.Means
		}
		columns = []verb.Column{{Name: c.section.Get("into").Text, Origin: origin}}
	}
	return &verb.Output{Format: format.Row, Columns: columns}
}

// recipeOf describes how a column of the table is computed, so that a later edit can be compared
// with it. The expressions of lookup.by are OnlyCompared: their values never become a result, so
// the type in which they would be stored does not matter.
func (c *compiler) recipeOf(column string) *recipe.Recipe {
	by := map[string]*recipe.Recipe{}
	for i, value := range c.by {
		program, _ := value.(*expression.Program)
		by[c.table.Key[i].Name] = &recipe.Recipe{Expression: program, OnlyCompared: true}
	}
	declared := c.section.Get("columns").Get(column).Text
	if slices.Contains(c.table.LocalTimes, column) {
		declared = "local " + declared
	}
	return &recipe.Recipe{Function: fmt.Sprintf("lookup %q of %s as %s", column, c.table.Name, declared), Operands: by}
}

// meaningOfRows describes the rows that a record finds, as in "shops by (id = shop)".
func (c *compiler) meaningOfRows() string {
	var parts []string
	for i, value := range c.by {
		parts = append(parts, c.table.Key[i].Name+" = "+c.Meaning(value))
	}
	slices.Sort(parts)
	return c.table.Name.String() + " by (" + strings.Join(parts, ", ") + ")"
}
