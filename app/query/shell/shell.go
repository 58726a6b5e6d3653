// Package shell runs SQL statements one at a time, from a terminal or from a pipe.
//
// A shell keeps the text of each CREATE and SET. Each query runs as a script that starts with
// those texts, so the shell has no rules of its own for names and types.
package shell

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/syntax"
)

// errQuit ends the shell successfully.
var errQuit = errors.New("quit")

// modeKey is the setting that chooses between following topics and reading them to their end.
const modeKey = "execution.runtime-mode"

// definition is a CREATE, an ALTER, an INSERT or a SET, which the shell puts before each later
// query.
type definition struct {
	// removedBy is the command that removes the definition: DropTable, DropView, DropFunction or
	// Reset. name is the argument of that command.
	removedBy syntax.Action
	name      string
	part      query.Part
}

// Shell holds the definitions of a session.
type Shell struct {
	options     query.Options
	definitions []definition
	// final is options.Final at the start, which RESET restores.
	final bool
	// warned has the warnings about the definitions, which are printed only once.
	warned map[string]bool
	// patience limits the wait for the brokers after Tab.
	patience time.Duration
}

// New returns a shell that runs queries with the given options, apart from Parts. Without brokers
// there is no topic to follow, so it sets Final: a query prints its result once, at the end of its
// input, instead of every change.
func New(o query.Options) *Shell {
	o.Final = o.Final || o.Cluster == nil
	return &Shell{options: o, final: o.Final, patience: completionPatience}
}

// script returns the options for the definitions followed by last.
func (s *Shell) script(definitions []definition, last query.Part) query.Options {
	o := s.options
	o.Parts = nil
	for _, d := range definitions {
		o.Parts = append(o.Parts, d.part)
	}
	o.Parts = append(o.Parts, last)
	o.Warn = func(text string) {
		if !s.warned[text] {
			s.options.Warn(text)
		}
	}
	return o
}

// mistake returns the error for e, with its line and column in the statement part.
func mistake(part query.Part, e *syntax.Error) error {
	return &config.InvalidError{Faults: []config.Fault{part.Fault(*e)}}
}

// execute runs one statement. A command such as SHOW or DROP is handled by the shell itself, and a
// definition is kept for later. Anything else runs as a script after the definitions.
func (s *Shell) execute(ctx context.Context, part query.Part) error {
	if command, bad := syntax.ParseCommand(part.Text); bad != nil {
		return mistake(part, bad)
	} else if command != nil {
		return s.command(ctx, part, command)
	}
	statements, bad := syntax.Parse(part.Text)
	if bad != nil {
		return mistake(part, bad)
	}
	if statements == nil {
		return nil
	}
	switch st := statements[0].(type) {
	case *syntax.Insert:
		// A table in memory lasts for only one script, so its INSERT must precede each later query.
		if query.InsertsInMemory(ctx, s.script(s.definitions, part)) {
			return s.amend(ctx, part, st.Table)
		}
	case *syntax.CreateTable:
		if st.Alters {
			return s.amend(ctx, part, st.Name)
		}
		return s.create(ctx, definition{syntax.DropTable, st.Name.Text, part}, st.IfNotExists)
	case *syntax.View:
		return s.create(ctx, definition{syntax.DropView, st.Name.Text, part}, st.IfNotExists)
	case *syntax.Index:
		return s.index(ctx, part, st.On)
	case *syntax.Function:
		return s.create(ctx, definition{syntax.DropFunction, strings.ToUpper(st.Name.Text), part}, false)
	case *syntax.Option:
		return s.set(ctx, part, st)
	}
	return query.Run(ctx, s.script(s.definitions, part))
}

// create adds a table, a view or a function. With mayExist, it does nothing if the name is defined.
func (s *Shell) create(ctx context.Context, d definition, mayExist bool) error {
	same := func(old definition) bool { return old.name == d.name && declaredKinds[old.removedBy] != "" }
	if mayExist && slices.ContainsFunc(s.definitions, same) {
		return nil
	}
	return s.redefine(ctx, append(s.definitions, d))
}

// amend keeps an INSERT or an ALTER until its table is dropped.
func (s *Shell) amend(ctx context.Context, part query.Part, table syntax.Name) error {
	kinds, _ := s.tables(ctx) // if the brokers do not respond, redefine reports that
	name, unknown := resolve(table, kinds)
	if unknown != nil {
		return mistake(part, unknown)
	}
	return s.create(ctx, definition{syntax.DropTable, name, part}, false)
}

// index keeps a CREATE INDEX until its table or view is dropped.
func (s *Shell) index(ctx context.Context, part query.Part, on syntax.Name) error {
	for _, d := range s.definitions {
		if d.removedBy == syntax.DropView && syntax.MatchNames(on, []string{d.name}) != nil {
			return s.create(ctx, definition{syntax.DropView, d.name, part}, false)
		}
	}
	return s.amend(ctx, part, on)
}

// set runs a SET. The runtime mode is kept in options.Final. Any other key becomes a definition,
// which replaces an earlier SET of that key.
func (s *Shell) set(ctx context.Context, part query.Part, o *syntax.Option) error {
	var report syntax.Report
	value, ok := connector.Expand(*o, &report)
	switch mode := strings.ToLower(value); {
	case o.Key != modeKey:
		return s.redefine(ctx, append(s.without(syntax.Reset, o.Key), definition{syntax.Reset, o.Key, part}))
	case !ok:
		return mistake(part, &report.Errors[0])
	case mode != "batch" && mode != "streaming":
		return mistake(part, syntax.Errorf(o.Pos, "the value of '%s' is not known, expected 'batch' or 'streaming'", modeKey))
	default:
		s.options.Final = mode == "batch"
		return nil
	}
}

// without returns a copy of the definitions, less those that the command action, such as DROP TABLE,
// removes for name. An empty name matches all.
func (s *Shell) without(action syntax.Action, name string) []definition {
	return slices.DeleteFunc(slices.Clone(s.definitions), func(d definition) bool {
		return d.removedBy == action && (name == "" || d.name == name)
	})
}

// redefine replaces the definitions if the new ones are valid.
func (s *Shell) redefine(ctx context.Context, definitions []definition) error {
	o, warned := s.script(definitions, query.Part{}), map[string]bool{}
	warn := o.Warn
	o.Warn = func(text string) {
		warned[text] = true
		warn(text)
	}
	_, err := query.Describe(ctx, o)
	if err == nil {
		s.definitions, s.warned = definitions, warned
	}
	return err
}
