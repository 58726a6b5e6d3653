package reads

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// job runs a pipeline without Kafka, and stores its state as checkpoints.
type job struct {
	t        *testing.T
	offline  *offline.Job
	settings settings.Settings
	dir      string
	catalog  *checkpoint.Catalog
	run      string
	stores   map[string]*statestore.Store
	stored   map[string][]verb.Entry
	last     *checkpoint.Manifest
	// known is the commit that the reader is told of.
	known   atomic.Pointer[checkpoint.Ref]
	commits status.Commits
	reader  *Reader
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// remember is a function that keeps the last value of a key, and a timer.
func remember(e *invoke.Event, effects *invoke.Effects) error {
	effects.State = e.Value
	effects.Timers = append(effects.Timers, invoke.Timer{Name: "idle", At: e.Time + time.Hour.Milliseconds()})
	return nil
}

func newJob(t *testing.T, backend statestore.Backend, pipeline string) *job {
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	must(t, os.WriteFile(file, []byte("version: 1\njob: job\nkafka: {brokers: [127.0.0.1:1]}\n"+pipeline), 0o600))
	verbs, err := new(topology.Registry).WithFunctions(invoke.Function{
		Name: "remember", New: func() invoke.Func { return remember },
	})
	must(t, err)
	c, err := config.Load(config.Options{File: file, Verbs: verbs})
	must(t, err)
	j := &job{
		t: t, dir: t.TempDir(), run: checkpoint.NewRun(1, "test"), stores: map[string]*statestore.Store{},
		last: new(checkpoint.Manifest),
	}
	j.settings = settings.Settings{
		Graph: c.Graph, Logger: slog.New(slog.DiscardHandler), State: settings.State{Backend: backend},
	}
	j.offline, err = offline.Start(offline.Options{Graph: c.Graph, Start: noon})
	must(t, err)
	dir, err := checkpoint.NewDir(j.dir)
	must(t, err)
	j.catalog, err = checkpoint.NewCatalog(dir, "job")
	must(t, err)
	j.reader = New(&j.settings, j.catalog, func() (checkpoint.Ref, error) {
		if ref := j.known.Load(); ref != nil {
			return *ref, nil
		}
		return checkpoint.Ref{}, failure.ErrNoCheckpoint
	}, j.commits.NextCommit)
	t.Cleanup(j.reader.Close)
	return j
}

// announce tells the reader of a commit. ref may be nil or go back, as after a change of the coordinator.
func (j *job) announce(ref *checkpoint.Ref) {
	j.known.Store(ref)
	if ref != nil {
		j.commits.NoteCommit(*ref)
	}
}

func (j *job) add(topic, key, value string, after time.Duration) {
	_, err := j.offline.Append(topic, record.Record{
		Key: []byte(key), Value: []byte(value), Timestamp: noon.Add(after).UnixMilli(),
	})
	must(j.t, err)
}

// prepare stores a checkpoint, without telling the reader.
func (j *job) prepare() *checkpoint.Ref {
	must(j.t, j.offline.Commit(j.t.Context()))
	m := &checkpoint.Manifest{
		Job: "job", Checkpoint: j.last.Checkpoint + 1, Attempt: 1, Run: j.run, Created: time.Now(),
		Groups: j.offline.Plan().Groups,
		Plan:   j.offline.Plan().Blueprint().Text(),
	}
	state := j.offline.State()
	for operator, entries := range state {
		j.replace(j.store(operator), j.stored[operator], entries)
		h, err := j.store(operator).Freeze(m.Checkpoint).Persist(j.t.Context(), j.catalog)
		must(j.t, err)
		m.States = append(m.States, h)
	}
	_, err := j.catalog.Write(j.t.Context(), m)
	must(j.t, err)
	j.stored, j.last = state, m
	return new(j.catalog.Ref(m.Checkpoint, j.run))
}

func (j *job) store(operator string) *statestore.Store {
	if j.stores[operator] == nil {
		o := statestore.Options{
			Backend: j.settings.State.Backend, Dir: j.t.TempDir(), Groups: j.offline.Plan().Groups,
			Operator: operator, Run: j.run,
		}
		s, err := statestore.Open(j.t.Context(), o, nil, j.catalog, nil)
		must(j.t, err)
		j.t.Cleanup(func() { must(j.t, s.Close()) })
		j.stores[operator] = s
	}
	return j.stores[operator]
}

// replace writes only the entries that differ, so that the others stay in earlier files.
func (j *job) replace(s *statestore.Store, before, after []verb.Entry) {
	type place struct {
		table, key string
		group      record.KeyGroup
	}
	gone := map[place]string{}
	for _, e := range before {
		gone[place{e.Table, string(e.Key), e.Group}] = string(e.Value)
	}
	for _, e := range after {
		at := place{e.Table, string(e.Key), e.Group}
		if old, had := gone[at]; !had || old != string(e.Value) {
			table, err := s.Table(e.Table)
			must(j.t, errors.Join(err, table.Put(e.Group, e.Key, e.Value)))
		}
		delete(gone, at)
	}
	for at := range gone {
		table, err := s.Table(at.table)
		must(j.t, errors.Join(err, table.Delete(at.group, []byte(at.key))))
	}
}
