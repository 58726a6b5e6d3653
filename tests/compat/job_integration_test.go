//go:build integration

package compat

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/instance"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// job is testdata/job.yaml with its output topics.
type job struct {
	t     *testing.T
	kafka *kafkatest.Endpoint
	// listen is the http.listen of the pipeline file.
	name, input, dir, file, listen string
}

func newJob(t *testing.T, kafka *kafkatest.Endpoint, input, store, backend string) *job {
	j := &job{t: t, kafka: kafka, name: fmt.Sprintf("compat-%08x", rand.Uint32()), input: input, dir: t.TempDir(), listen: ports.Free(t)}
	j.file = filepath.Join(j.dir, "pipeline.yaml")
	values := map[string]string{
		"JOB": j.name, "BROKERS": `"` + strings.Join(kafka.Brokers(), `", "`) + `"`, "STORE": store, "BACKEND": backend,
		"DIR": j.dir, "LISTEN": j.listen, "INPUT": input, "CACHE": "256MiB",
	}
	if backend == "pebble" {
		values["CACHE"] = "4MiB" // less than the state of workload.many
	}
	writeFile(t, j.file, os.Expand(readFile(t, "testdata/job.yaml"), func(name string) string { return values[name] }))
	for _, sink := range []string{"copies", "customers", "sessions", "dead"} {
		kafka.CreateExactTopic(j.name+"-"+sink, partitions)
	}
	return j
}

// read returns the committed records of one of the job's output topics.
func (j *job) read(sink string) []kafkatest.Record { return j.kafka.ReadCommitted(j.name + "-" + sink) }

// process is a running instance of a job.
type process struct {
	*instance.Instance
	t       *testing.T
	version *tree
	listen  string
}

// start runs the job with the binary of version. env is added to the environment.
func (j *job) start(version *tree, listen string, env []string, flags ...string) *process {
	j.t.Helper()
	command := append([]string{version.weir, "run", j.file, "--http-listen", listen}, flags...)
	i, err := instance.New(filepath.Join(j.t.TempDir(), "weir.log"), env, command...)
	must(j.t, err)
	must(j.t, i.Start())
	j.t.Cleanup(func() {
		_ = i.Kill() // most processes have ended by now
		if j.t.Failed() {
			j.t.Logf("log of %s at %s:\n%s", filepath.Base(version.weir), listen, i.LastLines())
		}
		i.Close()
	})
	return &process{i, j.t, version, listen}
}

// status fails the test if the process has exited.
func (p *process) status(ctx context.Context) (admin.Status, error) {
	select {
	case err := <-p.Exited():
		p.t.Fatal(p.Ended(err))
	default:
	}
	return admin.Fetch(ctx, &http.Client{Timeout: 5 * time.Second}, p.listen)
}

// stop shuts the process down gracefully.
func (p *process) stop() {
	p.t.Helper()
	must(p.t, p.Stop(kafkatest.Patience))
}

// awaitInput waits until a committed checkpoint covers all input. The positions in the status do
// not show that: they count records that are fetched but not yet processed.
func (j *job) awaitInput(p *process) {
	j.t.Helper()
	ends := j.kafka.Offsets(j.input)
	j.kafka.Until("a commit at the end of the input", func(ctx context.Context) error {
		s, err := p.status(ctx)
		if err != nil {
			return err
		}
		if s.State != admin.Running || s.Checkpoints.Committed == nil {
			return fmt.Errorf("the job is %s (%s) and has no commit", s.State, s.Reason)
		}
		offsets, err := j.checkpointOffsets(p.version, s.Checkpoints.Committed.ID)
		if err != nil {
			return err
		}
		for partition, end := range ends {
			if offsets[partition] < end.High {
				return fmt.Errorf("partition %d is committed up to %d of %d", partition, offsets[partition], end.High)
			}
		}
		return nil
	})
}

// checkpointOffsets returns the input offsets of a checkpoint by partition.
func (j *job) checkpointOffsets(version *tree, id int64) (map[int32]int64, error) {
	out, err := output("", version.weir, "checkpoint", "inspect", j.file, fmt.Sprint(id), "--output", "json")
	if err != nil {
		return nil, err // the job may have deleted the checkpoint meanwhile
	}
	type inspection struct {
		Manifest struct{ Positions []record.Position }
	}
	offsets := map[int32]int64{}
	for _, found := range decode[[]inspection](j.t, out) {
		for _, position := range found.Manifest.Positions {
			offsets[position.Partition] = position.Offset
		}
	}
	return offsets, nil
}

// awaitCommit waits for a commit beyond those that can be in progress now. It calls feed while it
// waits, because an idle job need not commit.
func (j *job) awaitCommit(p *process, feed func()) {
	j.t.Helper()
	var target int64
	j.kafka.Until("a new commit", func(ctx context.Context) error {
		feed()
		s, err := p.status(ctx)
		if err != nil {
			return err
		}
		if c := s.Checkpoints.Committed; c != nil && target == 0 {
			target = c.ID + 3
		} else if c != nil && c.ID >= target {
			return nil
		}
		return fmt.Errorf("the job is %s (%s) and has not committed checkpoint %d", s.State, s.Reason, target)
	})
}
