// Package weir is the entry point for programs that embed Weir, a stateful stream processor for
// Kafka. Such a program calls [Main] and gets every command of the weir binary.
package weir

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/weirstream/weir/internal/cli"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Option changes the program that [Main] runs.
type Option struct {
	apply func(*program)
}

// program collects the options.
type program struct {
	cli.Program
	verbs []verb.Verb
}

// WithVerb adds a verb to the built-in ones, for every command. Main exits with status 2 if the
// definition is incomplete or one of its keys is taken.
func WithVerb(v verb.Verb) Option {
	return Option{func(p *program) { p.verbs = append(p.verbs, v) }}
}

// WithVersion sets what "weir version", the status and savepoints report. An empty value is taken
// from the build information of the Go tool.
func WithVersion(version, commit string) Option {
	return Option{func(p *program) { p.Version, p.Commit = version, commit }}
}

// Main runs the command line of the process and exits with its status.
//
// Call it from the main function, without other work that has side effects: "weir dev" and
// "weir demo" start the same executable again.
func Main(options ...Option) {
	os.Exit(run(options, os.Args[1:], os.Stdout, os.Stderr)) //nolint:revive // Main stands in for main
}

// exitUsage is the exit status for a wrong command line or configuration.
const exitUsage = 2

func run(options []Option, args []string, out, errOut io.Writer) int {
	var p program
	for _, o := range options {
		o.apply(&p)
	}
	var err error
	if p.Verbs, err = topology.NewRegistry(p.verbs...); err != nil {
		fmt.Fprintln(errOut, "weir: weir.WithVerb:", err)
		return exitUsage
	}
	return cli.Run(context.Background(), p.Program, args, out, errOut)
}
