// Package query runs the last SELECT of a script in this process, on files or on copies of topics. It
// also prints EXPLAIN.
package query

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/lower"
	"github.com/weirstream/weir/internal/sql/syntax"
)

// Part is a piece of a script, with its name for messages.
type Part struct {
	Name string
	Text syntax.Source
}

// Options describe a run.
type Options struct {
	// Parts form the script. There is at least one.
	Parts []Part
	// Files has the inputs by table name.
	Files map[string]*Input
	// Topic reads a topic. It is nil without brokers.
	Topic func(name string) (*Input, error)
	// Final prints the remaining rows instead of the changes.
	Final bool
	// JSON prints an object for each row instead of a table.
	JSON bool
	Out  io.Writer
	Warn func(string)
}

// session is a run.
type session struct {
	Options
	text   syntax.Source
	script *check.Script
	report syntax.Report
	// inputs has Options.Files, and the topics that the script reads without declaring them.
	inputs map[string]*Input
}

// separator ends a comment and a statement between two parts.
const separator = "\n;\n"

// Run runs a script. A mistake in it is a *config.InvalidError, and a record error is a *RecordError.
func Run(ctx context.Context, o Options) error {
	s := &session{Options: o, text: o.Parts[0].Text}
	for _, part := range o.Parts[1:] {
		s.text += separator + part.Text
	}
	files, err := s.discover()
	if err != nil {
		return err
	}
	if s.script = check.Check(s.text, files, o.Final, &s.report); s.script != nil && s.script.Last == nil {
		s.report.Errorf(s.script.LastPos, "there is nothing to run; add a SELECT or an EXPLAIN, or run INSERT statements with weir run")
	}
	if err := s.flush(); err != nil {
		return err
	}
	if s.script.Explain {
		return s.explain()
	}
	if s.script.Inserts != nil {
		o.Warn("weir sql writes no topic, and skips the INSERT statements")
	}
	changes, err := s.changes(ctx)
	if err != nil {
		return err
	}
	return s.print(s.script.Last[0], changes)
}

// fault returns an error with its position in its part.
func (s *session) fault(e syntax.Error) config.Fault {
	parts := s.Parts
	for len(parts) > 1 && int(e.Pos) >= len(parts[0].Text)+len(separator) {
		e.Pos, parts = e.Pos-syntax.Pos(len(parts[0].Text)+len(separator)), parts[1:]
	}
	text := parts[0].Text
	at := min(e.Pos, syntax.Pos(len(text)))
	line, column := text.Position(at)
	return config.Fault{Place: parts[0].Name, Line: line, Column: column, Message: e.Message, Excerpt: text.Excerpt(at)}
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

// compile lowers the last statement, and loads the result as any pipeline file is loaded. Without
// local, an error in an option is only a warning, because it may need another environment.
func (s *session) compile(local *lower.Local) (*lower.Pipeline, *config.Config, error) {
	p := lower.Lower(lower.Options{Text: s.text, Script: s.script, Outputs: s.script.Last, Job: "query", Local: local}, &s.report)
	if p == nil {
		return nil, nil, s.flush()
	}
	text, err := p.YAML()
	if err != nil {
		return nil, nil, err
	}
	c, err := config.Parse("", text, nil)
	if invalid := new(config.InvalidError); errors.As(err, &invalid) {
		for _, f := range invalid.Faults {
			s.reportFault(p, f, local != nil)
		}
	}
	return p, c, s.flush()
}

// reportFault moves a fault of the lowered file to the script. It ignores those of the environment.
func (s *session) reportFault(p *lower.Pipeline, f config.Fault, strict bool) {
	at, found := p.Locate(f.Key)
	switch message, _, _ := strings.Cut(f.Message, " (at character "); {
	case f.Key == "", strings.HasPrefix(f.Key, "operators"):
		s.report.Errorf(at, "%s", message)
	case strict && lower.IsPipeline(f.Key):
		s.report.Errorf(at, "%s: %s", f.Key, message)
	case found:
		s.report.Warnf(at, "%s: %s", f.Key, message)
	}
}
