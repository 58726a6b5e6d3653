// Package match defines the verb match, which finds patterns among the records of a key.
//
// Each record that fits the beginning of the pattern starts an attempt. An attempt has one run for
// each way in which its records fit so far. A run stores no records: it has a cell for each value
// that a later condition or the result reads. The first run to complete the pattern becomes the
// match of its attempt, and the other runs of that attempt end. Matches are emitted in the order of
// their first records. A later one has to wait, because an earlier match may discard the attempts
// that it overlaps (the option skip).
//
// An attempt here is unrelated to an attempt of the job. A step is one variable of the pattern with
// its quantifier (steps.go). A formula is a condition or a field of select (formula.go), and a
// reference is a call in it that reads the matched records, such as sum(amount) (reference.go). The
// records that the runs of a key take are numbered from 1. Many runs that behave alike may be
// parked in a second table, and one run, their proxy, then advances for them all (parking.go).
package match

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/rowpattern"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/verbs/top"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

const (
	// maxKeyBytes limits the total size of the cells in the runs of one key.
	maxKeyBytes = 4 << 20
	// forever, in milliseconds, is longer than the distance of any two times.
	forever = 1 << 60
)

// judgedKeys are the options of match for which State.Compare judges whether stored state survives
// an edit. A change of any other option is refused.
var judgedKeys = []string{"pattern", "define", "within", "select", "contiguity", "skip", "timeout", "limit", "values"}

// Verb returns the definition.
func Verb() verb.Verb {
	keys := []verb.Property{
		{Name: "pattern", Required: true, Doc: "Variables in order, such as `failed{3,} success`. " +
			"A variable may have a quantifier: `*`, `+`, `?`, `{n}`, `{n,}` or `{n,m}`. A further `?` makes it reluctant."},
		{Name: "define", Form: verb.Map, Required: true, Doc: "The condition of each variable. " +
			"It may read the match so far, as in `ip != failed.ip` or `sum(amount) < 100`."},
		{
			Name: "within", Required: true,
			Doc: "The time in which a match must end, from its first record, such as 15m, or forever.",
		},
		{Name: "select", Form: verb.Map, Required: true, Doc: "The fields of a result, " +
			"such as `success.ip`, `first(failed.at)` or `count(failed)`."},
		{Name: "contiguity", Enum: []string{"strict", "relaxed"},
			Doc: "With strict, the default, a record that does not fit " +
				"ends a partial match. With relaxed, the partial match ignores that record."},
		{
			Name: "skip", Doc: "Where the next match may start: past_last (the default), to_next, " +
				"to_first VARIABLE or to_last VARIABLE.",
		},
		{
			Name: "timeout", Doc: "The name of a branch that gets the fields of select for each partial match " +
				"that runs out of time.",
		},
		{Name: "limit", Doc: "Keeps at most this many partial matches of one key, from 1 to 100000, and discards " +
			"the newest beyond that or 4 MiB. Without it, a record that leads to more than 100000 or 4 MiB goes to on_error."},
		{Name: "values", Form: verb.Map, Doc: "Names for calls such as `last(failed.ip)`. " +
			"The form `sql(\"...\")` reads the match only through these names."},
		{Name: "then_by", Form: verb.Strings, Doc: "Expressions that order the records " +
			"of one millisecond, each followed by asc (the default) or desc. Nulls come last."},
	}
	for i := range keys {
		keys[i].Changeable = slices.Contains(judgedKeys, keys[i].Name)
	}
	return verb.Verb{
		Property: verb.Property{
			Name: "match", Form: verb.Section, Keys: keys,
			Doc: "Finds a pattern among the records of each key, in event-time order, and emits one row for each match.",
		},
		Options: []verb.Property{ordering.Property()},
		Roles: verb.Roles{
			"match.values": verb.RoleFormulas, "match.define": verb.RoleFormulas, "match.select": verb.RoleFormulas,
		},
		Compile:  compile,
		NewState: func() verb.State { return new(State) },
	}
}

// plan is a compiled operator. All subtasks share it.
type plan struct {
	steps     []patternStep
	variables []string
	// conditions has an element for each variable, and fields one for each column of the results.
	conditions, fields []*formula
	// references lists every reference in the formulas. cells lists those for which a run stores a
	// cell. The others read only the current record.
	references, cells []*reference
	skip              skip
	// thenBy orders the records of one millisecond, and may be nil.
	thenBy top.SortKey
	// within is the time in which a match must end, in milliseconds.
	within int64
	// limit is the most runs that one key may have. cuts is true if the option limit gives it.
	limit int
	cuts  bool
	// relaxed is true if a run ignores a record that does not fit. timeouts is true if the attempts
	// that run out of time go to a branch.
	relaxed, timeouts bool
	// arrival is true for order: arrival.
	arrival bool
}

func compile(c *verb.Compiler) verb.Compiled {
	section := c.Args.Get("match")
	if !c.In.Timed {
		c.Errorf(section, "needs event time; give each source a time, such as time: {from: at, disorder: 10s}")
	}
	pattern, err := rowpattern.Parse(rowpattern.Tokens(section.Get("pattern").Text))
	if err != nil {
		c.Errorf(section.Get("pattern"), "%v", err)
		return verb.Compiled{}
	}
	p := &plan{steps: stepsOf(pattern), variables: pattern.Variables()}
	p.compileOptions(c, section)
	formulas := newFormulaCompiler(c, p, section.Get("values"))
	p.compileConditions(formulas, section.Get("define"))
	// Time is OnArrival even in event-time order, because the operator sorts its records itself
	// (keyed.Options.Ordered), and needs no sorting stage in front of it.
	compiled := verb.Compiled{
		Output: p.compileFields(formulas, section.Get("select")), New: p.operator,
		Time: verb.OnArrival, Arrival: p.arrival, ReportsLate: !p.arrival, Traits: verb.Traits{OpaqueValues: true},
	}
	compiled.State = p.describe(pattern, section, keyed.ValuesOf(&c.In))
	if branch := section.Get("timeout"); p.timeouts {
		compiled.Branches = []verb.Arg{branch}
		compiled.NeedReaders = []verb.NeedReader{{Output: branch, Otherwise: "remove timeout"}}
	}
	return compiled
}

// compileOptions reads within, contiguity, timeout, limit, then_by, skip and order.
func (p *plan) compileOptions(c *verb.Compiler, section verb.Arg) {
	p.within, p.limit = forever, rowpattern.MaxPartial
	p.relaxed, p.timeouts = section.Get("contiguity").Text == "relaxed", section.Get("timeout").Given()
	if within := section.Get("within"); within.Text != "forever" {
		p.within = c.Duration(within, time.Millisecond).Milliseconds()
	} else if p.timeouts {
		c.Errorf(section.Get("timeout"), "nothing times out with within: forever; set a duration")
	}
	if limit := section.Get("limit"); limit.Given() {
		p.limit, p.cuts = int(c.Int(limit, 1, rowpattern.MaxPartial)), true
	}
	p.thenBy = top.CompileSortKey(c, section.Get("then_by"))
	p.compileSkip(c, section.Get("skip"))

	p.arrival = ordering.OnArrival(c)
	if p.arrival && p.thenBy != nil {
		c.Errorf(section.Get("then_by"), "has no effect with order: arrival; remove one of them")
	}
}

// compileSkip reads the option skip. to_first and to_last need a variable of the pattern, and the
// other strategies must not have one.
func (p *plan) compileSkip(c *verb.Compiler, a verb.Arg) {
	strategy, variable, _ := strings.Cut(strings.TrimSpace(cmp.Or(a.Text, pastLast)), " ")
	p.skip = skip{strategy, strings.TrimSpace(variable)}
	switch {
	case (strategy == toFirst || strategy == toLast) && variable != "":
		p.checkVariable(c, a, p.skip.variable)
	case strategy != pastLast && strategy != toNext, variable != "":
		c.Errorf(a, "%q is not valid, expected past_last, to_next, to_first VARIABLE or to_last VARIABLE", a.Text)
	}
}

func (p *plan) checkVariable(c *verb.Compiler, at verb.Arg, name string) {
	if !slices.Contains(p.variables, name) {
		c.Errorf(at, "the pattern has no variable %s%s", name, args.OneOf(name, p.variables))
	}
}

// compileConditions compiles the option define, which must have a condition for each variable of
// the pattern, and for no other name.
func (p *plan) compileConditions(c *formulaCompiler, define verb.Arg) {
	for _, a := range define.Items {
		p.checkVariable(c.Compiler, a, a.Name)
	}
	for _, name := range p.variables {
		a := define.Get(name)
		if !a.Given() {
			c.Errorf(define, "has no condition for %s; add one, or %[1]s: true to accept any record", name)
			continue
		}
		f := c.compile(a, name)
		if f != nil && f.program.Type() != row.Bool && f.program.Type() != row.Any {
			c.Errorf(a, "the expression is of type %s, expected a condition", f.program.Type())
		}
		p.conditions = append(p.conditions, f)
	}
}

// compileFields compiles the option select, and describes the rows that it gives.
func (p *plan) compileFields(c *formulaCompiler, fields verb.Arg) *verb.Output {
	if len(fields.Items) == 0 {
		c.Errorf(fields, "is empty, expected fields such as records: count()")
	}
	out := &verb.Output{Format: format.Row}
	for _, a := range fields.Items {
		if f := c.compile(a, ""); f != nil {
			p.fields = append(p.fields, f)
			out.Columns = append(out.Columns, verb.Column{Name: a.Name, Type: f.program.Type(), Origin: c.origin(f)})
		}
	}
	return out
}
