package dev

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/base/bounded"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/internal/tool/instance"
)

const (
	// tick is the time between two checks of the instance's progress.
	tick       = 20 * time.Millisecond
	stopWithin = 20 * time.Second
)

// JobError reports a job that ended by itself.
type JobError struct {
	// Status is the exit status, and Text is the job's error message.
	Status int
	Text   string
	// Place is FILE:LINE of the input record that the message names, if any.
	Place string
	// Summary is Result.Summary up to the error.
	Summary []SummaryLine
}

// Error returns the job's message, after the position of the record that caused it.
func (e *JobError) Error() string {
	if e.Place != "" {
		return e.Place + ": the job ended: " + e.Text
	}
	return "the job ended: " + e.Text
}

// env points the pipeline to the embedded broker and to its own directory.
//
// The checkpoint interval is 1s because at shorter intervals only some checkpoints commit offsets
// to the consumer group. An idle job may take no further checkpoint, so the one that covers the
// input has to commit them. The first checkpoint comes 100ms after the start at any interval.
func env(b *embedded.Broker, dir string) []string {
	return []string{
		"WEIR__KAFKA__BROKERS=" + strings.Join(b.Brokers(), ","), "WEIR__KAFKA__TRANSACTION_TIMEOUT=5m",
		"WEIR__CHECKPOINT__STORE=file://" + dir + "/checkpoints", "WEIR__CHECKPOINT__INTERVAL=1s",
		"WEIR__STATE__DIR=" + dir + "/state", "WEIR__HTTP__LISTEN=127.0.0.1:0",
		"WEIR__LOG__LEVEL=info", "WEIR__LOG__FORMAT=text", bounded.Variable + "=1",
		bounded.SummaryVariable + "=" + summaryFile(dir),
	}
}

func summaryFile(dir string) string { return filepath.Join(dir, "summary.json") }

// job is the instance of one run.
type job struct {
	Options
	broker   *embedded.Broker
	instance *instance.Instance
	// pipeline and log are the paths of the instance's files.
	pipeline, log string
}

// startJob starts an instance in dir. overrides take precedence over the variables of env.
func (o Options) startJob(b *embedded.Broker, dir string, overrides ...string) (*job, error) {
	pipeline := filepath.Join(dir, "pipeline.yaml")
	if err := os.WriteFile(pipeline, o.Pipeline, 0o600); err != nil {
		return nil, fmt.Errorf("writing the pipeline file for the instance: %w", err)
	}
	j := &job{Options: o, broker: b, pipeline: pipeline, log: filepath.Join(dir, "weir.log")}
	var err error
	if j.instance, err = instance.New(j.log, slices.Concat(o.Env, env(b, dir), overrides), append(slices.Clip(o.Command), pipeline)...); err != nil {
		return nil, err
	}
	if err := j.instance.Start(); err != nil {
		return nil, errors.Join(err, j.instance.Close())
	}
	return j, nil
}

// runJob runs an instance in dir until it has committed all input, and returns its warnings.
func (o Options) runJob(ctx context.Context, b *embedded.Broker, dir string) ([]string, error) {
	j, err := o.startJob(b, dir)
	if err != nil {
		return nil, err
	}
	warnings, err := j.await(ctx)
	if err == nil {
		err = j.instance.Stop(stopWithin)
	} else {
		_ = j.instance.Kill() // it may have exited, and a graceful stop could wait for a service
	}
	// Positions in the copy of the pipeline file mean nothing to the user.
	position := regexp.MustCompile(regexp.QuoteMeta(j.pipeline) + `(:\d+)*`)
	for i, w := range warnings {
		warnings[i] = position.ReplaceAllLiteralString(w, o.Name)
	}
	return warnings, errors.Join(err, j.instance.Close())
}

// await waits until the instance runs and has committed all results, and returns its warnings.
func (j *job) await(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, j.Within, fmt.Errorf("the inputs were not read within %v, --within allows more", j.Within))
	defer cancel()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	var statusErr error
	for {
		select {
		case err := <-j.instance.Exited():
			return nil, j.exitError(err)
		case <-ctx.Done():
			return nil, errors.Join(context.Cause(ctx), statusErr)
		case <-ticker.C:
		}
		if !j.consumed() || !j.finished() {
			continue
		}
		// The query fails if the instance is exiting, and Exited then delivers the cause.
		var status Status
		if status, statusErr = j.Status(ctx, j.instance.Address()); statusErr == nil && status.Running {
			return status.Warnings, nil
		}
	}
}

func (j *job) consumed() bool {
	for topic := range j.Inputs {
		if !j.broker.Consumed(j.Group, topic) {
			return false
		}
	}
	return true
}

// finished reports whether the instance has logged that the results of the last watermark are
// committed.
func (j *job) finished() bool {
	log, _ := os.ReadFile(j.log) // the next tick tries again
	return j.instance.Address() != "" && bytes.Contains(log, []byte(` msg="`+bounded.Finished+`"`))
}

// namedRecord matches the offset, topic and partition of a record in a job's error message.
var namedRecord = regexp.MustCompile(`offset (\d+) of ([\w.-]+)-(\d+)\b`)

// exitError explains why the instance exited. It uses the line that starts with the program's
// name, or else the end of the log.
func (j *job) exitError(err error) error {
	ended := j.instance.Ended(err)
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return ended
	}
	for line := range strings.Lines(string(j.instance.LastLines())) {
		text, found := strings.CutPrefix(line, "weir: ")
		if !found {
			continue
		}
		e := &JobError{Status: exit.ExitCode(), Text: strings.TrimSpace(text)}
		if m := namedRecord.FindStringSubmatch(text); m != nil {
			e.Place = j.place(m[2], m[3], m[1])
		}
		return e
	}
	return ended
}
