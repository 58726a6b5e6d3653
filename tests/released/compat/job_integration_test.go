//go:build integration

package compat

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// job is a pipeline of testdata with its topics.
type job struct {
	t     *testing.T
	kafka *kafkatest.Endpoint
	// listen is the http.listen of the pipeline file.
	name, dir, file, listen string
	// inputs are the topics that awaitInput waits for.
	inputs []string
	// store is empty, or the directory of the checkpoints.
	store string
}

// newJob returns testdata/job.yaml, which reads the orders of a workload from input.
func newJob(t *testing.T, kafka *kafkatest.Endpoint, input, store, backend string) *job {
	values := map[string]string{"STORE": store, "BACKEND": backend, "INPUT": input, "CACHE": "256MiB"}
	if backend == "pebble" {
		values["CACHE"] = "4MiB" // less than the state of workload.many
	}
	j := jobOf(t, kafka, readFile(t, "testdata/job.yaml"), values, "copies", "customers", "sessions", "dead")
	j.inputs = []string{input}
	return j
}

// jobOf writes a pipeline file, in which it replaces each $NAME, and creates the output topics.
// $STORE is below the job's directory, unless values has another one.
func jobOf(t *testing.T, kafka *kafkatest.Endpoint, pipeline string, values map[string]string, outputs ...string) *job {
	j := &job{t: t, kafka: kafka, name: fmt.Sprintf("compat-%08x", rand.Uint32()), dir: t.TempDir(), listen: ports.Free(t)}
	j.file = filepath.Join(j.dir, "pipeline.yaml")
	own := map[string]string{
		"JOB": j.name, "BROKERS": `"` + strings.Join(kafka.Brokers(), `", "`) + `"`, "DIR": j.dir, "LISTEN": j.listen,
		"STORE": filepath.Join(j.dir, "store"),
	}
	writeFile(t, j.file, os.Expand(pipeline, func(name string) string { return cmp.Or(values[name], own[name]) }))
	for _, sink := range outputs {
		kafka.CreateExactTopic(j.name+"-"+sink, partitions)
	}
	return j
}

// useCheckpointTopic makes the job keep its checkpoints in Kafka.
func (j *job) useCheckpointTopic() {
	store := regexp.MustCompile(`file://[^"]*`)
	writeFile(j.t, j.file, store.ReplaceAllString(readFile(j.t, j.file), "kafka://"+j.name+"-weir-checkpoints"))
}

// read returns the committed records of one of the job's output topics.
func (j *job) read(sink string) []kafkatest.Record { return j.kafka.ReadCommitted(j.name + "-" + sink) }

// process is a running instance of a job.
type process struct {
	*instance.Instance
	t       *testing.T
	version *tree
	listen  string
	// manifests has the checkpoints that lastCommitted has read, by their IDs.
	manifests map[int64]manifest
	// polls paces the requests for the status, which take a large job longer than its records do.
	polls <-chan time.Time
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
	return &process{i, j.t, version, listen, map[int64]manifest{}, time.Tick(250 * time.Millisecond)}
}

// status fails the test if the process has exited.
func (p *process) status(ctx context.Context) (jobstatus.Status, error) {
	select {
	case err := <-p.Exited():
		p.t.Fatal(p.Ended(err))
	case <-p.polls:
	}
	return admin.Fetch(ctx, &http.Client{Timeout: 5 * time.Second}, p.listen)
}

// stop shuts the process down gracefully.
func (p *process) stop() {
	p.t.Helper()
	must(p.t, p.Stop(kafkatest.Patience))
}

// manifest is a part of what weir checkpoint inspect prints.
type manifest struct {
	Positions []record.Position
	States    []record.StateHandle
	InFlight  []record.InFlight `json:"in_flight"`
}

// awaitInput waits until the results of all input are committed. An unaligned checkpoint does not show that.
func (j *job) awaitInput(p *process) {
	j.t.Helper()
	j.kafka.Until("a checkpoint without in-flight records", func(context.Context) error {
		if files := len(j.awaitPositions(p).InFlight); files > 0 {
			return fmt.Errorf("the last checkpoint has %d in-flight files", files)
		}
		return nil
	})
}

// awaitPositions waits until a committed checkpoint covers all input, and returns its manifest. The
// positions in the status do not show that: they count records that are fetched but not yet processed.
func (j *job) awaitPositions(p *process) (m manifest) {
	j.t.Helper()
	ends := map[string]map[int32]kafkatest.Offsets{}
	for _, topic := range j.inputs {
		ends[topic] = j.kafka.Offsets(topic)
	}
	j.kafka.Until("a commit at the end of the input", func(ctx context.Context) (err error) {
		if m, err = j.lastCommitted(ctx, p); err != nil {
			return err
		}
		for topic, partitions := range ends {
			for partition, end := range partitions {
				if offset := m.offset(topic, partition); offset < end.High {
					return fmt.Errorf("partition %d of %s is committed up to %d of %d", partition, topic, offset, end.High)
				}
			}
		}
		return nil
	})
	return m
}

func (m manifest) offset(topic string, partition int32) int64 {
	for _, position := range m.Positions {
		if position.Topic == topic && position.Partition == partition {
			return position.Offset
		}
	}
	return 0
}

// lastCommitted returns the manifest of the last checkpoint that a running job has committed.
func (j *job) lastCommitted(ctx context.Context, p *process) (manifest, error) {
	s, err := p.status(ctx)
	if err != nil {
		return manifest{}, err
	}
	if s.State != jobstatus.Running || s.Checkpoints.Committed == nil {
		return manifest{}, fmt.Errorf("the job is %s (%s) and has no commit", s.State, s.Reason)
	}
	if m, ok := p.manifests[s.Checkpoints.Committed.ID]; ok {
		return m, nil
	}
	m, err := j.inspect(ctx, p.version, &s)
	if err == nil {
		p.manifests[s.Checkpoints.Committed.ID] = m
	}
	return m, err
}

// inspect returns the manifest of the committed checkpoint of a status.
func (j *job) inspect(ctx context.Context, version *tree, s *jobstatus.Status) (manifest, error) {
	id := s.Checkpoints.Committed.ID
	if j.store != "" {
		return j.readManifest(ctx, s.Job, record.CheckpointID(id))
	}

	out, err := output("", version.weir, "checkpoint", "inspect", j.file, fmt.Sprint(id), "--output", "json")
	if err != nil {
		return manifest{}, err // the job may have deleted the checkpoint meanwhile
	}
	found := decode[[]struct{ Manifest manifest }](j.t, out)
	if len(found) == 0 {
		return manifest{}, fmt.Errorf("checkpoint %d is no longer stored", id)
	}
	return found[len(found)-1].Manifest, nil
}

// readManifest reads a manifest from j.store. For a large job, that costs far less than the command.
func (j *job) readManifest(ctx context.Context, name string, id record.CheckpointID) (manifest, error) {
	store, err := checkpoint.OpenDir(j.store)
	must(j.t, err)
	catalog, err := checkpoint.NewCatalog(store, name)
	must(j.t, err)
	refs, err := catalog.List(ctx)
	if err != nil {
		return manifest{}, err
	}

	refs = slices.DeleteFunc(refs, func(r checkpoint.Ref) bool { return r.Checkpoint != id })
	if len(refs) == 0 {
		return manifest{}, fmt.Errorf("checkpoint %d is no longer stored", id)
	}
	m, err := catalog.Read(ctx, refs[len(refs)-1].Location, "")
	if err != nil {
		return manifest{}, err
	}
	return manifest{m.Positions, m.States, m.InFlight}, nil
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
