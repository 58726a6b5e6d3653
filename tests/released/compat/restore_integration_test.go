//go:build integration

package compat

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/released/internal/fixture"
)

// TestContinueFromReleasedState lets the released binary write a savepoint and later checkpoints,
// and kills it under load. The current binary continues from the last checkpoint as the same job,
// and from the savepoint as another job.
func TestContinueFromReleasedState(t *testing.T) {
	t.Parallel()
	forEach(t, releases, func(t *testing.T, r *release) {
		for _, backend := range []string{"pebble", "fs"} {
			t.Run(backend, func(t *testing.T) {
				t.Parallel()
				testContinue(t, r, backend)
			})
		}
	})
}

func testContinue(t *testing.T, r *release, backend string) {
	released, current := r.trees(t)
	kafka, store, load := kafkatest.Start(t).Endpoint, t.TempDir(), newWorkload()
	input := kafka.CreateTopic("orders", partitions)
	j := newJob(t, kafka, input, store, backend)

	kafka.Produce(input, slices.Concat(load.idle(3*sessionTTL), load.many(3000, 2000), load.next(2000))...)
	p := j.start(released, j.listen, nil)
	j.awaitInput(p)
	load.awaitSessions(j, 0) // the fork would rightly process orders that wait in the savepoint
	want := j.observeRunning(released)
	want.addJSON(t, "weir stop", released.run(t, "stop", j.file, "--savepoint", "released", "--output", "json"))
	_ = p.Ended(<-p.Exited()) // weir stop has reported how the job ended
	saved := len(load.orders)
	compareCommandOutput(j, r)

	p = j.start(released, j.listen, nil)
	j.awaitCommit(p, func() { kafka.Produce(input, load.next(50)...) })
	kafka.Produce(input, load.next(500)...)
	must(t, p.Kill())
	if files := storedFiles(t, store); backend == "pebble" && !slices.ContainsFunc(files, isSSTable) {
		t.Fatalf("the released checkpoints contain no SSTable, so Pebble's format is not tested: %q", files)
	}

	// The idle sessions have expired by now, and all others have not.
	kafka.Produce(input, slices.Concat(load.idle(0), load.many(3000, 0), load.next(2000))...)
	p = j.start(current, j.listen, nil)
	j.awaitInput(p)
	load.awaitSessions(j, 0)
	got := j.observeRunning(current)
	got.addJSON(t, "weir stop", current.run(t, "stop", j.file, "--savepoint", "current", "--output", "json"))
	r.reject(t, want.missingFrom(got))
	load.verify(t, j, 0)

	fork := newJob(t, kafka, input, store, backend)
	p = fork.start(current, fork.listen, nil, "--from-savepoint", j.name+"/released")
	fork.awaitInput(p)
	load.awaitSessions(fork, saved)
	p.stop()
	load.verify(t, fork, saved)
}

// recordOrders stores testdata/job.yaml with a savepoint that another job continues, and with later
// checkpoints that the job has taken under load.
func recordOrders(t *testing.T, r *release, backend string) {
	const sessions = 400 // few sessions with long notes exceed the cache, and compress well
	released, broker, load := r.build(t), kafkatest.Fake(t, kfake.NumBrokers(1)), newWorkload()
	kafka := broker.Endpoint
	input := kafka.CreateTopic("orders", partitions)
	j := newJob(t, kafka, input, "", backend)
	rec := newOrdersRecording(r, j, broker)

	kafka.Produce(input, slices.Concat(load.idle(3*sessionTTL), load.next(300))...)
	if backend == "pebble" {
		kafka.Produce(input, load.many(sessions, 15_000)...)
	}
	p := j.start(released, j.listen, nil)
	j.awaitInput(p)
	load.awaitSessions(j, 0) // the fork would rightly process orders that wait in the savepoint
	saved, _ := rec.snapshotWithSavepoint(p)
	if files := storedFiles(t, j.store); backend == "pebble" && !slices.ContainsFunc(files, isSSTable) {
		t.Fatalf("the released checkpoints contain no SSTable, so Pebble's format is not tested: %q", files)
	}

	j.awaitCommit(p, func() { kafka.Produce(input, load.next(20)...) })
	kafka.Produce(input, load.next(100)...)
	killed := rec.snapshot(p)
	killed.Remove("store/" + j.name + "/savepoints")

	// The idle sessions have expired by now, and all others have not.
	kafka.Produce(input, slices.Concat(load.idle(0), load.next(300))...)
	if backend == "pebble" {
		kafka.Produce(input, load.many(sessions, 0)...)
	}
	j.awaitInput(p)
	load.awaitSessions(j, 0)
	load.verify(t, j, 0)
	want := rec.settle(p)
	rec.addStep(killed, want)
	rec.addFork(saved, want)
	must(t, p.Kill())
	rec.save("orders-"+backend, killed)
	rec.save("orders-"+backend+"-savepoint", saved)
}

// newOrdersRecording leaves out the copies and the dead letters, in which the versions differ.
func newOrdersRecording(r *release, j *job, broker *kafkatest.FakeCluster) *recording {
	j.store = filepath.Join(j.dir, "store")
	return newRecording(r, r.build(j.t), j, broker,
		fixture.Output{Kind: fixture.Sequence, Name: j.name + "-customers"},
		fixture.Output{Kind: fixture.Sequence, Name: j.name + "-sessions"})
}

func storedFiles(t *testing.T, store string) (files []string) {
	must(t, filepath.WalkDir(store, func(path string, _ fs.DirEntry, err error) error {
		files = append(files, filepath.Base(path))
		return err
	}))
	return files
}

func isSSTable(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".layer")
}

// observeRunning checks the routes of a running binary and collects the fields of its state and status.
func (j *job) observeRunning(version *tree) surface {
	s := surface{}
	key := order{customer: 1}.customerKey()
	for _, path := range []string{"/healthz", "/readyz", "/metrics", "/api/v1/job", "/debug/pprof/heap"} {
		j.get(path)
	}
	s.addJSON(j.t, "GET /api/v1/state", j.get("/api/v1/state/per_customer/"+url.PathEscape(key)))
	for name := range decode[map[string]any](j.t, version.run(j.t, "status", j.file, "--output", "json")) {
		if !slices.Contains([]string{"last_retry", "inputs", "reason"}, name) { // these depend on timing
			s.add("field weir status .%s", name)
		}
	}
	return s
}

// get waits until a route of the job returns 200, and returns the body.
func (j *job) get(path string) (body []byte) {
	j.kafka.Until("GET "+path, func(context.Context) error {
		resp, err := http.Get("http://" + j.listen + path)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		body, err = io.ReadAll(resp.Body)
		if err == nil && resp.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", resp.Status, body)
		}
		return err
	})
	return body
}

// The commands with JSON output that each release has added. They leave the job as it is.
var (
	firstCommands = []string{
		"version -o json", "validate FILE -o json", "config FILE -o json", "plan FILE -o json",
		"plan FILE --against savepoint:released -o json", "checkpoint list FILE -o json", "checkpoint inspect FILE -o json",
		"savepoint create FILE extra -o json", "savepoint list FILE -o json", "savepoint inspect FILE released -o json",
		"savepoint delete FILE extra -o json", "state dump FILE", "state dump FILE --savepoint released",
		"txn list FILE -o json",
		"certs init DIR --name weir-0 -o json", "dev FILE --input orders=RECORDS -o json",
	}
	secondCommands = []string{
		"dlq list FILE -o json", "dlq redrive FILE --dry-run --accept duplicates -o json",
		"topics create FILE --dry-run -o json",
	}
	thirdCommands = []string{"plan FILE --against FILE -o json"}
)

// compareCommandOutput runs the commands of both binaries on a stopped job of the released one.
func compareCommandOutput(j *job, r *release) {
	t, records := j.t, filepath.Join(j.dir, "orders.jsonl")
	released, current := r.trees(t)
	commands := slices.Clone(firstCommands)
	if r != first {
		commands = append(commands, secondCommands...)
	}
	if r.hasSQL() {
		commands = append(commands, thirdCommands...)
	}
	writeFile(t, records, string(newWorkload().idle(0)[0].Value)+"\n"+`{"amount":"free"}`+"\n")
	observe := func(version *tree) surface {
		s := surface{}
		paths := strings.NewReplacer("FILE", j.file, "RECORDS", records, "DIR", t.TempDir())
		for _, command := range commands {
			args := strings.Fields(command)
			for i := range args {
				args[i] = paths.Replace(args[i])
			}
			if (version == current || slices.Contains(sinceSeventh, r)) && strings.HasPrefix(command, "dlq redrive") {
				args = append(args, "--accept=expired") // earlier releases do not know this risk
			}
			s.addJSON(t, "weir "+command, version.run(t, args...))
		}
		return s
	}
	r.reject(t, observe(released).missingFrom(observe(current)))
}
