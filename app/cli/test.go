package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/pipelinetest"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
)

// This file is the command line and the output of weir test. Package pipelinetest runs the tests.

// testFlags is the command line of weir test.
type testFlags struct {
	run, junit             string
	verbose, update, crash bool
}

func newTest() *cobra.Command {
	var o testFlags
	cmd := &cobra.Command{
		Use:   "test [PATH...]",
		Short: "Run a pipeline's unit tests, without Kafka",
		Long: `Runs the tests in files named *_test.yaml or *_test.yml. Directories are searched recursively, and the default is
the current one. Tests need no broker, secrets or checkpoint store, and their clock is virtual.

  pipeline: job.sql
  tests:
    - name: counts a view
      inputs:
        views:
          - {key: ann, value: {page: /a, status: 200}, timestamp: +5s}
      expect:
        counts:
          - {key: /a, value: {views: 1}}

Instead of inputs and expect, a test may have steps: send, advance, expect and end. The key views lists the rows
of SQL views, and the key variables at the top of the file sets environment variables.
docs/sql/testing.md describes the format.

Exit status: 0 all tests passed, 1 a test failed, 2 a file is invalid or no test was found.`,
		Example: `  weir init job.sql
  weir test --crash`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				args = []string{"."}
			}
			return runTests(cmd, o, args)
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.run, "run", "", "run only the tests whose names match this regular expression")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "also list the tests that pass")
	f.BoolVar(&o.update, "update", false, "rewrite the expectations that differ from the output")
	f.BoolVar(&o.crash, "crash", false, "repeat each test with a crash and a restore after every record")
	f.StringVar(&o.junit, "junit", "", "write the results to this file as JUnit XML")
	return cmd
}

// runTests runs the test files that it finds in paths. A file that cannot run is reported, and does
// not stop the others.
func runTests(cmd *cobra.Command, flags testFlags, paths []string) error {
	pattern, err := regexp.Compile(flags.run)
	if err != nil {
		return usageError{fmt.Errorf("--run: %w", err)}
	}
	files, err := pipelinetest.Find(paths)
	if err != nil {
		return usageError{err}
	}
	var suites []pipelinetest.Suite
	for _, file := range files {
		s := pipelinetest.Suite{File: file}
		s.Results, s.Err = flags.runFile(cmd.Context(), cmd.OutOrStdout(), file,
			pipelinetest.Options{Run: pattern, Crash: flags.crash})
		if s.Err != nil {
			report(cmd.ErrOrStderr(), s.Err, nil)
		}
		writeTestResults(cmd.OutOrStdout(), s.Results, flags.verbose)
		suites = append(suites, s)
	}
	if flags.junit != "" {
		if err := writeJUnit(flags.junit, suites); err != nil {
			return fmt.Errorf("--junit: %w", err)
		}
	}
	return flags.summarize(cmd.OutOrStdout(), suites)
}

// runFile runs the tests of one file. With --update, it first rewrites the expectations that
// differ.
func (f testFlags) runFile(
	ctx context.Context, w io.Writer, path string, o pipelinetest.Options,
) ([]pipelinetest.Result, error) {
	file, err := pipelinetest.Load(ctx, path, programOf(ctx).Verbs)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if f.update {
		changed, err := file.Update(ctx, o)
		if err != nil {
			return nil, err
		}
		if changed {
			fmt.Fprintln(w, "updated", oneLine(path))
		}
	}
	return file.Run(ctx, o)
}

// writeTestResults prints the failed tests. It prints a passed test only if verbose is true or the
// test has a note, which tells why a difference in the run with crashes was accepted.
func writeTestResults(w io.Writer, results []pipelinetest.Result, verbose bool) {
	for _, r := range results {
		switch {
		case len(r.Failures) > 0:
			fmt.Fprintf(w, "FAIL %s: %s\n%s\n\n", r.File, r.Name, strings.Join(r.Failures, "\n"))
		case verbose || r.Note != "":
			fmt.Fprintf(w, "ok   %s: %s (%v)\n", r.File, r.Name, duration.Format(r.Elapsed.Round(time.Millisecond)))
		}
		if r.Note != "" {
			fmt.Fprintln(w, "     note:", r.Note)
		}
	}
}

func writeJUnit(path string, suites []pipelinetest.Suite) error {
	text, err := pipelinetest.JUnit(suites)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644) //nolint:gosec // a report for other programs
}

// summarize writes the number of passed tests, and returns the error that sets the exit status.
func (f testFlags) summarize(w io.Writer, suites []pipelinetest.Suite) error {
	var tests, failed, broken int
	invalid := false
	for _, s := range suites {
		if s.Err != nil {
			broken++
			invalid = invalid || errors.As(s.Err, new(*config.InvalidError))
		}
		for _, r := range s.Results {
			tests++
			failed += min(len(r.Failures), 1)
		}
	}
	if tests > 0 {
		fmt.Fprintf(w, "%d of %s passed\n", tests-failed, render.Count(tests, "test"))
	}
	notRun := fmt.Errorf("the tests of %s did not run", render.Count(broken, "file"))
	switch {
	case invalid:
		return usageError{notRun}
	case broken > 0:
		return notRun
	case tests == 0:
		return usageError{fmt.Errorf("--run %q matches the name of no test", f.run)}
	case failed > 0:
		return fmt.Errorf("%s failed", render.Count(failed, "test"))
	}
	return nil
}
