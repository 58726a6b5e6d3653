// Package lower writes a checked script as a pipeline file, from which package config makes the
// topology.Spec. A job and the output of its EXPLAIN are therefore the same pipeline.
//
// The input is the graph of package relation. A relation is a table or one step of a query, and
// becomes one or more operators, each named after the relation and its role: a view totals with
// WHERE and GROUP BY gives totals-where, totals-group and totals-select. query.go dispatches on the
// kind of the relation, and document.go builds the YAML.
//
// A stream only appends rows, while the rows of a table change by key. A lookup is a join that adds
// the current row of a table to each record. A rank is a top-N or a deduplication. A final row can
// no longer change, and so leaves the state. A local run is one of weir sql, in a single process.
//
// A restore finds stored state by the operator names, keys and fields that this package writes.
// They must stay the same for a script from one release to the next; the files in testdata pin
// them.
//
// More terms that several files use. Each side of a join carries only the columns that the query
// uses. A guard is a condition that a row must meet for an error of an expression to count; see
// analysis.Guards. A job may have several forms: pipelines for the same script with different
// state, among which a running job keeps the one that it has. A table with a File (tabledef.Table)
// gets its records from lines of JSON, without Kafka keys. A filled table is a filesystem or jdbc
// table whose rows the job first copies to a topic; see fill.go. A relation is timed if its records
// have event time; see time.go.
package lower

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/envref"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/sql/analysis"
	"github.com/weirstream/weir/sql/check"
	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// rules is the version of the lowering, which checkpoints record. A change of this package that
// would make a job lose its state needs a new version. Jobs that have recorded the old version must
// still be lowered in the old way.
const rules = "1"

// Options select what Lower writes.
type Options struct {
	Text    syntax.Source
	Script  *check.Script
	Outputs []*relation.Output
	// Job is the name of the job if the script sets none. It may be empty.
	Job string
	// Local is nil for a job.
	Local *Local
	// InKeyOrder writes the lookups of Pipeline.LookupsToOrder in the form that keeps the records
	// of each Kafka key in order; see key_order.go.
	InKeyOrder bool
	// DimensionsFirst writes orders JOIN products JOIN makers as orders JOIN (products JOIN
	// makers), if the key of the maker comes from the product; see dimensions.go.
	DimensionsFirst bool
}

// Local asks for a pipeline that runs in one process, on records that the caller provides. Each source
// reads the topic of its own name.
type Local struct {
	// Empty has the aggregates without GROUP BY that get no row. Constants replace them.
	Empty map[*relation.Group]bool
}

// Pipeline is a lowered script. The one that Job returns is the written form, which holds the other
// forms of the job. This package only offers them. topology.GraphFor picks the one that runs, from
// the plan in the job's checkpoint, in three steps. Each step picks among the forms of the result of
// the step before, or keeps that result:
//
//  1. InMillis, if the job's state has timestamps in milliseconds only. A new job never takes it.
//  2. The form in Reordered that keeps most of the stored state, unless the written order keeps as
//     much. The Preferred one wins a tie, and so is the choice of a new job.
//  3. InKeyOrder, unless it is Declined. A job that has stored its lookups in the other form stays
//     with that, unless InKeyOrder is Preferred.
type Pipeline struct {
	Document
	// Lines has the line in the script of each source, operator and sink, by name.
	Lines map[string]int
	// Sources are in the order of their first use.
	Sources []Source
	Lookups []Lookup
	// InMillis is the same job with all timestamps held in milliseconds, or nil if that changes
	// nothing; see millis.go.
	InMillis *Pipeline
	// LookupsToOrder names the lookups that would reorder the records of a key declared with
	// 'key.fields', although a result depends on that order; see key_order.go.
	LookupsToOrder []string
	// ReorderingLookups has those of them that can change a result, because no positions decide it.
	ReorderingLookups []string
	// InKeyOrder is the same job with Options.InKeyOrder, or nil.
	InKeyOrder *Pipeline
	// Declined is true in an InKeyOrder form of a script that accepts the order of arrival. The
	// form then exists only for a rolling restart: an instance runs it only while its coordinator
	// still does; see lowerJob.
	Declined bool
	// Upserts names the sinks whose tables have a PRIMARY KEY.
	Upserts []string
	// NullFilters names the filters that drop the rows which violate a NOT NULL of a sink.
	NullFilters []string
	// DefaultLate names the sources for which the script chooses no policy for late records. ProcTime
	// names the sources, and the windows over tables, whose time stands for PROCTIME().
	DefaultLate, ProcTime []string
	// Tables describes the table of each sink in Upserts, by the name of the sink.
	Tables map[string]*scriptnames.Table
	// Variables are those that the script reads with env().
	Variables envref.Variables
	// DeclaredViews names the views of the script.
	DeclaredViews []string
	// Probes has, with Options.Local, an entry for each aggregate without GROUP BY. An aggregate
	// comes before those that read its results. If a probe gets no row, the caller lowers the script
	// again with that aggregate in Local.Empty, because SQL gives it a row even for an empty input.
	Probes []Probe
	// Reordered has the forms of the job in which some joins run in another order than the
	// script's; see reordered.go. A form precedes those that reorder the same joins and more. The
	// forms with Options.DimensionsFirst come last.
	Reordered []*Pipeline
	// Preferred has two meanings. Among the forms in Reordered, it marks the order for a new job,
	// which the compiler may still decline, as when the optimizer is off. In an InKeyOrder form, it
	// means that the script sets 'weir.order' = 'key', so that even a running job switches to it.
	//
	// MovesOn ("moves an ON") is true in a form of Reordered that reorders a join written with ON.
	// Weir itself reorders only joins written with commas or CROSS JOIN. The form exists so that a
	// job which has started reordered keeps its state if the user rewrites those joins with ON. A
	// new job, or one that runs the written order, never takes it.
	Preferred, MovesOn bool
	// HasMovableJoins is true if Options.DimensionsFirst has an effect. With that option, FactJoins
	// names the last operator of each series of joins that it has changed; see dimensions.go.
	HasMovableJoins bool
	FactJoins       []string
	// options are the arguments of Lower.
	options Options

	// relations has the relation of each source and operator, by name.
	relations map[string]*relation.Relation
	// views names, for each source, operator and sink, the table or the view of its statement.
	views map[string]string
	// summaries has the description of each operator with state, for weir plan.
	summaries map[string]scriptnames.Summary
	// lineStarts has the position of each line of the script.
	lineStarts []syntax.Pos
}

// Source is a source of a Pipeline.
type Source struct {
	Name string
	// Table is nil for the source of constant rows, as in VALUES or a SELECT without FROM. That
	// source must deliver one empty JSON object, from which the next operators compute the rows.
	Table *tabledef.Table
	// Loaded is true for a table without event time, which must be read before the lookups in it.
	Loaded bool
}

// Probe is a topic to which an aggregate also writes its changes.
type Probe struct {
	Topic string
	Group *relation.Group
}

// lowering is the state of one call of Lower: the file so far, and what the analyses have found.
type lowering struct {
	Options
	*Pipeline
	root, sources, operators, sinks section
	// built has the streams of the relations that have been written.
	built map[*relation.Relation]stream
	// timed has the relations with event time.
	timed map[*relation.Relation]bool
	// timedWithoutTTL are those that would have event time in the same script without TTLs.
	timedWithoutTTL map[*relation.Relation]bool
	// validTimes has the relations in which a record without a valid event time is an error.
	validTimes []*relation.Relation
	// unbatched has the relations that must not use mini-batches; see minibatch.go.
	unbatched []*relation.Relation
	// toOrder has the lookups that must keep the order of a declared key; see key_order.go.
	// reordering has those of them that Pipeline.ReorderingLookups names.
	toOrder, reordering []*relation.Relation
	// stateOf has the last operator with state of each relation.
	stateOf map[*relation.Relation]string
	// expiry tells which state has a TTL (ttl.go), demand which columns are read (demand.go), and
	// guards which errors count. served has the outputs that clients can read (served.go).
	expiry *expiry
	demand demand
	guards *analysis.Guards
	served []*servedOutput
}

// stream is the output of some sources or operators.
type stream struct {
	names []string
	// tombstones is true if the records may include Kafka tombstones from a topic that is read as a
	// stream. There they delete nothing and are no rows, so dropTombstones filters them out.
	tombstones bool
}

// Lower returns the pipeline for some outputs of a script, or nil if it has reported an error.
//
// It first runs the analyses that need the whole script, such as which steps get a TTL and which
// sources need event time. It then writes each output with the relations that it reads. A last pass
// moves the calls of user functions into operators of their own.
func Lower(o Options, report *syntax.Report) *Pipeline {
	p := &Pipeline{
		Lines: map[string]int{}, Document: newDocument(report), DeclaredViews: o.Script.Views(), options: o,
		relations: map[string]*relation.Relation{}, views: map[string]string{}, lineStarts: lineStarts(o.Text),
		Variables: o.Script.Variables,
	}
	l := lowering{
		Options: o, Pipeline: p, root: section{doc: &p.Document, value: p.Root}, built: map[*relation.Relation]stream{},
		stateOf: map[*relation.Relation]string{},
	}
	// filterAfterJoins changes the relations, so it precedes the analyses. Those build on each other:
	// a TTL needs event time, mini-batches and the needed columns depend on event time, and the
	// guards use the readers that demand has found.
	filterAfterJoins(o.Outputs)
	l.expiry = newExpiry(o.Outputs, o.Script.Session)
	l.chooseEventTime()
	l.unbatched = l.readStepByStep()
	l.toOrder, l.reordering = lookupsToOrder(o)
	l.demand = newDemand(o.Outputs, l.timed)
	l.guards = analysis.NewGuards(l.demand.readers)
	l.root.set("version", "1")
	if o.Local == nil {
		settings := slices.Clone(o.Script.Session.Job)
		for _, t := range o.Script.Tables {
			settings = append(settings, t.Job...)
		}
		l.root.apply(connector.Agree(settings, p.report))
		l.warnOfReadOnce()
	}
	if o.Job != "" {
		l.root.setDefault("job", o.Job)
	}
	l.root.sub("optimizer").set("sql_rules", rules)
	l.sources, l.operators, l.sinks = l.root.sub("sources"), l.root.sub("operators"), l.root.sub("sinks")
	// A user's YAML file can embed the script under the key sql, beside its own sources, operators
	// and sinks. A table with 'connector' = 'pipeline' (isOfPipeline) is a stream that the script
	// shares with that file. It gets no sink. For the rows that the script inserts into it, the
	// second loop writes an operator, which the file's operators and sinks can read.
	for _, out := range o.Outputs {
		if !isOfPipeline(out.Target) {
			l.output(out)
		}
	}
	for _, t := range o.Script.Tables {
		if isOfPipeline(t) {
			l.writePipeline(t)
		}
	}
	describeServed(&l)
	p.summaries = summaries(&l)
	// RAND(), UUID() and CURRENT_WATERMARK (SuppliesValues) run as calls of functions too.
	if len(report.Errors) == 0 && (len(o.Script.Functions) > 0 || o.Script.SuppliesValues) {
		hoistCalls(&l)
	}
	if len(report.Errors) > 0 {
		return nil
	}
	return p
}

// Job checks a script and lowers its INSERT statements. It returns nil if it has reported an error.
// known may be nil.
//
// The result also has the other forms of the job, each from a further lowering: InKeyOrder,
// InMillis and Reordered.
func Job(text syntax.Source, known *catalog.Catalog, report *syntax.Report) *Pipeline {
	ofJob := *cmp.Or(known, new(catalog.Catalog))
	ofJob.SkipsSelects = true
	rememberColumns(&ofJob)

	script := check.Check(text, &ofJob, false, report) // false: for a job, not for a single run
	switch {
	case script == nil:
		return nil
	case script.Inserts == nil:
		report.Errorf(script.LastPos, "a job needs INSERT INTO, or a MATERIALIZED VIEW with a topic; "+
			"weir sql runs SELECT, EXPLAIN and the connector print")
		return nil
	case script.Last != nil:
		report.Warnf(script.LastPos, "a job ignores SELECT, EXPLAIN and the connector print; weir sql runs them")
	}

	p := lowerJob(Options{Text: text, Script: script, Outputs: script.Inserts}, report)
	// inMillis calls Job again, and ofJob.InMillis ends that recursion.
	if p != nil && script.DigitsMatter && !ofJob.InMillis {
		p.InMillis = inMillis(text, ofJob, p)
	}
	if p != nil {
		p.Reordered = reordered(text, ofJob, script.JoinOrder, p)
		p.Reordered = append(p.Reordered, withDimensionsFirst(p)...)
	}
	return p
}

var notInNames = regexp.MustCompile(`[^A-Za-z0-9_-]|^[0-9-]`)

// itemName returns a valid name for a source, an operator or a sink. If it must replace characters
// or shorten the name, it appends a hash of the original, so that different names stay different.
func itemName(name string) string {
	const longest = 120
	valid := notInNames.ReplaceAllString(name, "_")
	if valid == name && len(name) <= longest {
		return name
	}
	digest := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%.*s_%x", longest, valid, digest[:4])
}

// add adds a source, an operator or a sink to the section to, and returns it. If the name is taken
// there or in rival, a section that shares its names, it gets a number. at is the item's place in
// the script, and about is the comment that EXPLAIN prints above it.
func (l *lowering) add(to, rival section, name string, at syntax.Pos, about string) section {
	unique := name
	for n := 2; to.index(unique) >= 0 || rival.index(unique) >= 0; n++ {
		unique = fmt.Sprintf("%s-%d", name, n)
	}
	item := to.at(at).sub(unique)
	line, _ := l.Text.Position(at)
	l.Lines[unique] = line
	l.views[unique] = l.Script.SubjectAt(at)
	item.key.HeadComment = fmt.Sprintf("line %d: %s", line, about)
	return item
}

// operator adds an operator of r whose name ends with role. The operator reads the stream in, and
// in is then changed to stand for the operator's output.
func (l *lowering) operator(in *stream, r *relation.Relation, role string, at syntax.Pos, about string) section {
	o := l.add(l.operators, l.sources, itemName(r.Name)+"-"+role, at, about)
	l.relations[o.key.Value] = r
	o.setFrom(in.names)
	in.names = []string{o.key.Value}
	return o
}

// stateful adds an operator with state, as operator does. State belongs to the operator's name, so
// it warns if that name depends on the position of the query in the script.
func (l *lowering) stateful(in *stream, r *relation.Relation, role, about string) section {
	o := l.operator(in, r, role, r.Pos, about)
	l.stateOf[r] = o.key.Value
	if name := o.key.Value; name != itemName(r.Name)+"-"+role && l.Local == nil {
		l.report.Warnf(r.Pos, "the state of this query is called %s after its position in the script; "+
			"move the query into a view, so that reordering cannot mix up state", name)
	}
	if r.Previously != "" {
		o.set("previously", itemName(r.Previously)+"-"+role)
	}
	return o
}

// describe tells whether records are a stream or a table.
func describe(f relation.Facts) string {
	if !f.Updating {
		return "stream"
	}
	var names []string
	for _, part := range f.Key {
		quoted := fmt.Sprintf("%.60q", part.Name) // a comment must not have a line break
		names = append(names, quoted[1:len(quoted)-1])
	}
	return "table with the key (" + strings.Join(names, ", ") + ")"
}
