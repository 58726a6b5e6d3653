// Package query runs the last SELECT of a script in this process, on files, streams, topics or the
// views of a running job. It also prints EXPLAIN.
//
// One goroutine does the work: it fills an inbox for each partition, lets an offline job process
// the inboxes, and prints the results. An inbox is filled only while it has at most a chunk, so the
// memory depends on the state and not on the size of the input. Further goroutines read the streams
// and watch the memory; see pipe and limitMemory.
//
// In this package, an inbox is the queue of records between the reader of a partition and the job
// (inbox.go), and a chunk is a batch of records within chunkRows and chunkBytes. A stream, as an
// input, is one that cannot be read twice, such as the standard input (pipe.go). A pass is one
// reading of an input. A sample is the rows from which the columns of a table are inferred if the
// script lists none (sample.go). A query is live if it prints changes while it waits for further
// records. To lower a script is to translate it into a pipeline file (package lower).
//
// A probe is a further output that gets the changes of an aggregate without GROUP BY. It shows
// whether that aggregate had no input; see session.answer.
package query

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/weirstream/weir/app/query/display"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/viewclient"
	"github.com/weirstream/weir/sql/check"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology"
)

// Part is a piece of a script, with its name for messages.
type Part struct {
	Name string
	Text syntax.Source
	// lines is the number of lines before Text in its file, and columns is the number of columns
	// before Text in its first line.
	lines, columns int
}

// Fault returns an error at a position in p.Text.
func (p Part) Fault(e syntax.Error) config.Fault {
	at := min(e.Pos, syntax.Pos(len(p.Text)))
	line, column := p.Text.Position(at)
	if line == 1 {
		column += p.columns
	}
	return config.Fault{
		Place: p.Name, Line: p.lines + line, Column: column, Message: e.Message, Excerpt: p.Text.Excerpt(at),
	}
}

// Next returns an empty part that starts where p ends.
func (p Part) Next() Part {
	end := p.Fault(syntax.Error{Pos: syntax.Pos(len(p.Text))})
	return Part{Name: p.Name, lines: end.Line - 1, columns: end.Column - 1}
}

// Options describe a run.
type Options struct {
	// Parts form the script. There is at least one.
	Parts []Part
	// Files has the inputs by table name.
	Files map[string]*Input
	// Verbs has the Go functions of the program. It may be nil.
	Verbs *topology.Registry
	// Cluster is nil without brokers.
	Cluster *Cluster
	// Job reads the views of a running job. It may be nil.
	Job *viewclient.Client
	// Final reads topics up to their current end, and prints the remaining rows. Otherwise the query
	// follows its topics until the context ends, and prints the changes.
	Final bool
	// JSON prints an object for each row instead of a table.
	JSON bool
	Out  io.Writer
	Warn func(string)
	// Screen is set if Out is a terminal. A query that follows its topics then redraws its table in
	// place.
	Screen display.Size
	// Progress is the terminal that shows the progress of a long query, or nil.
	Progress io.Writer
}

// Close closes Files and Cluster.
func (o Options) Close() {
	for _, in := range o.Files {
		in.Close()
	}
	if o.Cluster == nil {
		return
	}
	o.Cluster.Client.Close()
	if o.Cluster.Schemas != nil {
		o.Cluster.Schemas.Close()
	}
}

// session is one run of a script, from its check to its last row. text has all parts, joined by
// separator. script is nil if the check has failed, and report then has the errors.
type session struct {
	Options
	text   syntax.Source
	script *check.Script
	report syntax.Report
	inputs inputs
	// ordersLookups makes the lookups keep the order of a declared key; see
	// lower.Options.InKeyOrder.
	ordersLookups bool
}

// separator stands between two parts. If the first part ends within a line comment or without a
// semicolon, the newline and the semicolon keep it from running into the next part.
const separator = "\n;\n"

// Run runs a script. A mistake in it is a *config.InvalidError, and a record error is a
// *RecordError.
func Run(ctx context.Context, o Options) error {
	s, err := checked(ctx, o, (*session).isUnnamedNested)
	defer s.close()
	if err == nil {
		err = s.run(ctx)
	}
	if err != nil && ctx.Err() != nil {
		return ErrInterrupted
	}
	return err
}

// Describe checks a script, and returns the columns of its tables and views.
func Describe(ctx context.Context, o Options) (map[string][]check.DescribedColumn, error) {
	s, err := checked(ctx, o, noText)
	defer s.close()
	if err == nil {
		err = s.flush()
	}
	if err != nil {
		return nil, err
	}
	return s.script.Describe(), nil
}

func (s *session) close() { s.inputs.views.close() }

// newSession checks the script. asText selects the sampled times and nested values that are treated
// as strings. A run may check the script several times with different such rules (see checked), and
// those sessions share views and topics.
func newSession(ctx context.Context, o Options, views jobViews, topics map[string]*topic, asText textRule) *session {
	s := &session{Options: o, text: o.Parts[0].Text, inputs: inputs{
		Options: &o, topics: topics, views: views, inserted: map[syntax.Pos]*Input{}, started: time.Now(),
	}}
	s.inputs.asText = func(c syntax.ColumnDef) bool { return asText(s, c) }
	for _, part := range o.Parts[1:] {
		s.text += separator + part.Text
	}
	// A script that asks for batch mode is run as with Options.Final.
	if connector.IsBatch(s.text) {
		o.Final, s.Final = true, true
	}
	s.script = check.Check(s.text, s.inputs.catalog(ctx), o.Final, &s.report)
	return s
}

// run prints the result or the EXPLAIN of the last query. It returns the errors of the check
// instead, if there are any. A script without a query is an error too.
func (s *session) run(ctx context.Context) error {
	if s.script != nil && s.script.Last == nil {
		last := syntax.Pos(len(s.text) - len(strings.TrimLeft(string(s.Parts[len(s.Parts)-1].Text), " \n")))
		s.report.Errorf(max(s.script.LastPos, last),
			"there is nothing to run; add a SELECT or an EXPLAIN, or run INSERT statements with weir run")
	}
	if err := s.flush(); err != nil {
		return err
	}
	if s.script.Explain {
		return s.explain(ctx)
	}
	s.warnOfInserts()
	return s.answer(ctx)
}

// fault returns an error with its position in its part.
func (s *session) fault(e syntax.Error) config.Fault {
	parts := s.Parts
	for len(parts) > 1 && int(e.Pos) >= len(parts[0].Text)+len(separator) {
		e.Pos, parts = e.Pos-syntax.Pos(len(parts[0].Text)+len(separator)), parts[1:]
	}
	return parts[0].Fault(e)
}

// flush returns the errors of the report. If there are none, it prints and forgets the warnings.
func (s *session) flush() error {
	var invalid config.InvalidError
	for _, e := range s.report.Errors {
		invalid.Faults = append(invalid.Faults, s.fault(e))
	}
	if invalid.Faults != nil {
		return &invalid
	}
	for _, w := range s.report.Warnings {
		s.Warn(s.fault(w).String())
	}
	s.report.Warnings = nil
	return nil
}

// compile lowers the last statement, and loads the result as any pipeline file is loaded. local is
// nil for EXPLAIN. An error in an option is then only a warning, because the option may be valid in
// the environment in which the job will run.
func (s *session) compile(local *lower.Local) (*lower.Pipeline, *config.Config, error) {
	p := lower.Lower(lower.Options{
		Text: s.text, Script: s.script, Outputs: s.script.Last, Job: "query", Local: local, InKeyOrder: s.ordersLookups,
	}, &s.report)
	if p == nil {
		return nil, nil, s.flush()
	}
	text, err := p.YAML()
	if err != nil {
		return nil, nil, err
	}
	c, err := config.ParseLowered(text, s.Verbs, p.Variables)
	if invalid := new(config.InvalidError); errors.As(err, &invalid) {
		for _, f := range invalid.Faults {
			// A limit that could not be read stays 0, and ends the query. A limit that is only too
			// small for a job is fine for a query.
			if f.Key == "memory.limit" && c.Memory.Limit == 0 {
				return nil, nil, &config.InvalidError{Faults: []config.Fault{f}}
			}
			s.reportFault(p, f, local != nil)
		}
	}
	return p, c, s.flush()
}

// reportFault reports a fault of the lowered file at the place in the script that caused it. strict
// is true if the query is about to run, and false for EXPLAIN.
//
// A fault of an operator, or of the file as a whole, is an error. Without strict, a fault in the
// database of a lookup is only a warning, because its settings may need another environment. With
// strict, a fault in any other part of the pipeline is an error too. The remaining faults are
// warnings if the script has set their key. Otherwise they come from the environment, and are
// ignored.
func (s *session) reportFault(p *lower.Pipeline, f config.Fault, strict bool) {
	at, found := p.Locate(f.Key)
	switch message, _, _ := strings.Cut(f.Message, " (at character "); {
	case !strict && (strings.Contains(f.Key, ".lookup.postgres.") || strings.Contains(f.Key, ".lookup.mysql.")):
		s.report.Warnf(at, "%s: %s", f.Key, message)
	case f.Key == "", strings.HasPrefix(f.Key, "operators"):
		s.report.Errorf(at, "%s", message)
	case strict && lower.IsPipeline(f.Key):
		s.report.Errorf(at, "%s: %s", f.Key, message)
	case found:
		s.report.Warnf(at, "%s: %s", f.Key, message)
	}
}
