// Package weir is the entry point for programs that embed Weir, a stateful stream processor for
// Kafka. Such a program calls [Main] and gets every command of the weir binary. [WithFunc]
// adds a Go function with keyed state and timers; see docs/yaml/go.md.
package weir

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/weirstream/weir/app/cli"
	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

// Option changes the program that [Main] runs.
type Option struct {
	apply func(*program)
}

// program collects the options.
type program struct {
	cli.Program
	verbs        []verb.Verb
	functions    []invoke.Function
	destinations []custom.Kind
	// err is set by an option with invalid arguments.
	err error
}

// WithVerb adds a verb (a kind of operator in a pipeline file) to the built-in ones, for every
// command. Main exits with status 2 if the definition is incomplete or if the verb's name or one of
// its options already has another meaning in a pipeline file.
func WithVerb(v verb.Verb) Option {
	return Option{func(p *program) { p.verbs = append(p.verbs, v) }}
}

// WithVersion sets the version that "weir version", the status and savepoints report. If version is
// empty, they report Weir's release number and the commit, as in 1.2.3+0123456. An empty commit is
// taken from the build information of the Go tool. "weir upgrade" tells two binaries apart by their
// versions.
func WithVersion(version, commit string) Option {
	return Option{func(p *program) { p.Version, p.Commit = version, commit }}
}

// Main runs the command line of the process and exits with its status.
//
// Call it from the main function, and do nothing else there that has side effects: "weir demo"
// starts the same executable again, which would repeat them.
func Main(options ...Option) {
	//nolint:revive // Main stands in for main
	os.Exit(Run(context.Background(), os.Args[1:], os.Stdout, os.Stderr, options...))
}

// exitUsage is the exit status for a wrong command line or configuration.
const exitUsage = 2

// Run is like [Main], but returns the exit status instead of exiting, so that a Go test can run a
// command such as "weir test FILE". args omits the program's name. The command "demo" needs [Main].
func Run(ctx context.Context, args []string, out, errOut io.Writer, options ...Option) int {
	p, err := newProgram(options)
	if err != nil {
		fmt.Fprintln(errOut, "weir:", err)
		return exitUsage
	}
	return cli.Run(ctx, p.Program, args, out, errOut)
}

// Verbs returns the verbs and functions of a program with the given options, for config.Load.
func Verbs(options ...Option) (*topology.Registry, error) {
	p, err := newProgram(options)
	return p.Verbs, err
}

// newProgram applies the options and builds the registry p.Verbs, which holds the built-in verbs
// and the added verbs, functions and destinations. An error names the option that is invalid.
func newProgram(options []Option) (p program, err error) {
	for _, o := range options {
		o.apply(&p)
	}
	if p.err != nil {
		return p, p.err
	}
	if p.Verbs, err = topology.NewRegistry(p.verbs...); err != nil {
		return p, fmt.Errorf("weir.WithVerb: %w", err)
	}
	if p.Verbs, err = p.Verbs.WithFunctions(p.functions...); err != nil {
		return p, fmt.Errorf("weir.WithFunc: %w", err)
	}
	if p.Verbs, err = p.Verbs.WithDestinations(p.destinations...); err != nil {
		return p, fmt.Errorf("weir.WithDestination: %w", err)
	}
	return p, nil
}
