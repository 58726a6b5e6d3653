// Package weir is the entry point for programs that embed Weir, a stateful stream processor for
// Kafka. Such a program calls [Main] and gets every command of the weir binary.
package weir

import (
	"context"
	"os"

	"github.com/weirstream/weir/internal/cli"
)

// Option changes the program that [Main] runs.
type Option struct {
	apply func(*cli.Program)
}

// WithVersion sets what "weir version", the status and savepoints report. An empty value is taken
// from the build information of the Go tool.
func WithVersion(version, commit string) Option {
	return Option{func(p *cli.Program) { p.Version, p.Commit = version, commit }}
}

// Main runs the command line of the process and exits with its status.
//
// Call it from the main function, without other work that has side effects: "weir dev" and
// "weir demo" start the same executable again.
func Main(options ...Option) {
	var program cli.Program
	for _, o := range options {
		o.apply(&program)
	}
	os.Exit(cli.Run(context.Background(), program, os.Args[1:], os.Stdout, os.Stderr)) //nolint:revive // Main stands in for main
}
