package pipelinetest

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/weirstream/weir/topology"
)

// Options select tests and tell how to run them.
type Options struct {
	// Run matches the names of the tests to run. It is nil for all tests.
	Run *regexp.Regexp
	// Crash repeats each test with a checkpoint, a crash and a restore after every record.
	Crash bool
}

func (o Options) selects(t *test) bool { return o.Run == nil || o.Run.MatchString(t.name) }

// Result is the result of one test. Its texts have no control characters but tabs and line ends.
type Result struct {
	File, Name string
	Line       int
	Elapsed    time.Duration
	// Failures is empty if the test passed. Each starts with FILE:LINE and may have several lines.
	Failures []string
	// Note tells why a difference in the run with crashes was accepted, if there was one.
	Note string
}

// Run runs the selected tests. It returns an error only if ctx ends.
func (f *File) Run(ctx context.Context, o Options) (results []Result, err error) {
	for _, t := range f.tests {
		if !o.selects(t) {
			continue
		}
		begin := time.Now()
		r := Result{File: printable(f.path), Name: printable(t.name), Line: t.line}
		if err := f.check(ctx, t, o.Crash, &r); ctx.Err() != nil {
			return results, context.Cause(ctx)
		} else if err != nil {
			r.Failures = append(r.Failures, located(f.path, t.line, "the test cannot run: %v", err))
		}
		r.Elapsed = time.Since(begin)
		results = append(results, r)
	}
	return results, nil
}

// first makes the first run of a test, which has no crashes. If the test expects the job to fail,
// each record gets a checkpoint, so that the results before the failure are committed.
//
// Some sinks write only the net change of a key by default, and a test may list either those
// changes or every update. So the test first runs with the other settings of those sinks
// (otherForms), and a run that passes is returned. Otherwise the result is that of the pipeline as
// it is.
func (f *File) first(ctx context.Context, t *test) (*trial, *outcome, error) {
	timeline, err := newTimeline(ctx, f.pipeline, t)
	if err != nil {
		return nil, nil, err
	}
	tr, m := &trial{test: t, path: f.path, pipeline: f.pipeline, timeline: timeline}, plain
	if t.fails != "" {
		m = checkpointing
	}
	for _, other := range tr.otherForms() {
		if out, err := other.execute(ctx, m); err != nil || len(other.failures(out)) == 0 {
			return other, out, err
		}
	}
	out, err := tr.execute(ctx, m)
	return tr, out, err
}

// check runs a test and puts its failures into r. It compares the outputs and then the views. If
// crash is true and all of them match, it repeats the test with crashes.
func (f *File) check(ctx context.Context, t *test, crash bool, r *Result) error {
	tr, out, err := f.first(ctx, t)
	if err != nil {
		return err
	}
	r.Failures = tr.failures(out)
	// A sink that writes net changes is a likely reason for missing records, so the first failure
	// gets a hint.
	if netted := topology.NettedSinks(f.pipeline.graph); len(netted) > 0 && len(r.Failures) > 0 {
		r.Failures[0] += "\n  only the last record of each key in a step goes to " + printable(strings.Join(netted, ", "))
	}
	// If the job has failed and so has the test, checking the views would only repeat the error.
	if out.failure != nil && len(r.Failures) > 0 {
		return nil
	}
	ofViews, err := f.checkViews(ctx, t, crash)
	if err != nil {
		return err
	}
	r.Failures = append(r.Failures, ofViews...)
	if crash && len(r.Failures) == 0 {
		r.Failures, r.Note, err = tr.checkCrashes(ctx, out)
	}
	return err
}

// failures compares an outcome with the expectations.
func (t *trial) failures(out *outcome) (list []string) {
	failure := t.checkFailure(out)
	for i := range t.steps {
		// After an unexpected failure of the job, missing records tell nothing new.
		if failure != "" && out.failure != nil && i > out.failedStep {
			break
		}
		list = append(list, t.checkStep(&t.steps[i], out.received[i])...)
	}
	if failure != "" {
		list = append(list, failure)
	}
	return list
}

// checkFailure compares the job's failure, or its absence, with what the test expects. It returns
// "" if they agree, and otherwise a message.
func (t *trial) checkFailure(out *outcome) string {
	switch {
	case out.failure == nil && t.fails != "":
		return located(t.path, t.failsLine, "the job did not fail, expected an error with %q", t.fails)
	case out.failure != nil && t.fails == "":
		return located(t.path, out.failedLine, "the job failed: %v", out.failure)
	case out.failure != nil && !mentions(out.failure, t.fails):
		return located(t.path, t.failsLine, "the job's error does not contain %q: %v", t.fails, out.failure)
	}
	return ""
}

// checkCrashes compares a run with crashes and rescaling with want, the outcome of the first run.
// Weir allows results to depend on the timing of checkpoints and on the order in which subtasks
// run, so a difference with one of those causes is accepted. In both cases a further run must show
// that the crashes themselves change nothing, and note tells the user why the difference was
// accepted.
//
// The modes build on each other: checkpointing takes a checkpoint after each record, crashing also
// crashes and restores, and rescaling also changes the parallelism.
func (t *trial) checkCrashes(ctx context.Context, want *outcome) (failures []string, note string, err error) {
	rescaled, err := t.execute(ctx, rescaling)
	if err != nil || len(t.compareRuns(want, rescaled, false)) == 0 {
		return nil, "", err
	}
	if want, err = t.execute(ctx, checkpointing); err != nil {
		return nil, "", err
	}
	failures = t.compareRuns(want, rescaled, false)
	if len(failures) == 0 {
		return nil, "the output depends on when checkpoints happen; " +
			"it was compared with a run that has the same checkpoints", nil
	}
	crashed, err := t.execute(ctx, crashing)
	if err != nil {
		return nil, "", err
	}
	if serial := t.compareRuns(want, crashed, false); len(serial) > 0 {
		return serial, "", nil
	}
	// Crashes alone change nothing, so the rescaling has caused the difference. It is accepted if the
	// pipeline depends on the order of subtasks, or if only the order of the records differs.
	sameFailure := t.checkFailure(rescaled) == ""
	if sameFailure && t.pipeline.dependsOnSchedule() || len(t.compareRuns(want, rescaled, true)) == 0 {
		return nil, "the order of records depends on the parallelism; the output was compared at parallelism 1", nil
	}
	return failures, "", nil
}

func located(path string, line int, message string, args ...any) string {
	return printable(fmt.Sprintf("%s:%d: ", path, line) + fmt.Sprintf(message, args...))
}
