package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"go.uber.org/goleak"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestMain(m *testing.M) {
	// sarama's, one for the process
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"))
}

type row struct {
	ID  string `json:"id"`
	N   int    `json:"n"`
	Pad string `json:"pad,omitempty"`
}

// deleted as row.N writes a tombstone.
const deleted = -1

func (r row) record() kafkatest.Record {
	out := kafkatest.Record{Partition: int32(len(r.ID) % 2), Key: []byte(r.ID)}
	if r.N != deleted {
		out.Value, _ = json.MarshalIndent(r, "", " ") // line breaks must not end an event
	}
	return out
}

type decoder struct{}

func (decoder) Decode(_ context.Context, r *record.Record) (viewdef.Change, error) {
	key, err := json.Marshal(string(r.Key))
	if r.Key == nil {
		return viewdef.Change{}, viewdef.ErrMalformed
	}
	if r.Value != nil && !json.Valid(r.Value) {
		err = viewdef.ErrMalformed
	}
	return viewdef.Change{Key: []json.RawMessage{key}, Row: slices.Clone(r.Value)}, err
}

// job writes transactions and makes their manifests, in place of a running job.
type job struct {
	t     testing.TB
	kafka *kafkatest.FakeCluster
	topic string
	txn   *kafkatest.Txn
	last  record.CheckpointID
}

func newJob(t testing.TB, settings ...string) *job {
	fake := kafkatest.Fake(t, kfake.NumBrokers(1))
	topic := fake.Endpoint.CreateTopic("rows", 2, append(settings, "cleanup.policy=compact", "delete.retention.ms=0")...)
	return &job{t: t, kafka: fake, topic: topic, txn: fake.Transactional("job")}
}

// commit returns a settled checkpoint N, which has read the input offsets below N.
func (j *job) commit(rows ...row) *checkpoint.Manifest {
	var records []kafkatest.Record
	for _, r := range rows {
		records = append(records, r.record())
	}
	if len(records) > 0 {
		j.txn.Begin().Write(j.topic, records...).Commit()
	}

	j.last++
	written := checkpoint.WrittenTopic{Topic: j.topic}
	for p := range int32(2) {
		written.Ends = append(written.Ends, j.kafka.PartitionInfo(j.topic, p).HighWatermark)
	}
	return &checkpoint.Manifest{
		Checkpoint: j.last, Created: time.Now(), Plan: "{}",
		Outputs: []checkpoint.Topic{{Topic: j.topic, ID: j.kafka.TopicInfo(j.topic).TopicID}},
		Positions: []record.Position{
			{Source: "in", Topic: "orders", Offset: int64(j.last)}, {Source: "timed", Topic: "clicks", Offset: int64(j.last)},
		},
		Written: &checkpoint.Written{
			Topics: []checkpoint.WrittenTopic{written}, Settled: checkpoint.Settled{Checkpoint: j.last},
		},
	}
}

// instance is a Server that knows only the commits that a test tells it.
type instance struct {
	*Server
	job   *job
	url   string
	dir   string
	known knownCommit
	idle  atomic.Bool
	loads atomic.Int32
}

// knownCommit announces each manifest that a test stores.
type knownCommit struct {
	atomic.Pointer[checkpoint.Manifest]
	commits status.Commits
}

func (k *knownCommit) Store(m *checkpoint.Manifest) {
	k.Pointer.Store(m)
	k.commits.NoteCommit(checkpoint.Ref{Checkpoint: m.Checkpoint})
}

type directory string

func (d directory) Dir() string { return string(d) }

func (d directory) Close() error { return os.RemoveAll(string(d)) }

func (j *job) instance(edits ...func(*Options)) *instance {
	in := &instance{job: j, dir: j.t.TempDir()}
	columns := []viewdef.Column{{Name: "id", Kind: viewdef.Text}, {Name: "n", Kind: viewdef.Number}}
	o := Options{
		Views: []viewdef.View{{
			Name: "v", Aliases: []string{"alias"}, Sinks: []string{"out"}, Topic: j.topic,
			Key: columns[:1], Columns: columns, Indexes: [][]string{{"n"}},
			Inputs:     []viewdef.Input{{Source: "in", Topic: "orders"}, {Source: "timed", Topic: "clicks", Delay: "a window"}},
			NewDecoder: func() viewdef.Decoder { return decoder{} },
		}},
		Job: in, Kafka: kafka.Options{Brokers: j.kafka.Brokers()}, ExactlyOnce: true, CacheBytes: 1 << 20,
		Logger: slog.New(slog.DiscardHandler), Revisions: func() []string { return []string{""} },
		NewDirectory: func() (index.Directory, error) {
			in.loads.Add(1)
			dir, err := os.MkdirTemp(in.dir, "")
			return directory(dir), err
		},
	}
	for _, edit := range edits {
		edit(&o)
	}
	in.Server = New(o)
	listener := httptest.NewServer(in)
	in.url = listener.URL + root
	j.t.Cleanup(func() {
		in.Close()
		listener.Close()
		if left, _ := os.ReadDir(in.dir); len(left) > 0 {
			j.t.Errorf("%d indexes are not removed", len(left))
		}
	})
	return in
}

func (in *instance) NextCommit() <-chan struct{} { return in.known.commits.NextCommit() }

func (in *instance) Notified() checkpoint.Ref {
	if m := in.known.Load(); m != nil {
		return checkpoint.Ref{Checkpoint: m.Checkpoint, Location: "manifest"}
	}
	return checkpoint.Ref{}
}

func (in *instance) Reported() (ref checkpoint.Ref, idleAt time.Time) {
	if in.idle.Load() {
		idleAt = time.Now()
	}
	return in.Notified(), idleAt
}

func (in *instance) Ledger(context.Context) (checkpoint.Ref, error) { return in.Notified(), nil }

func (in *instance) Manifest(context.Context, checkpoint.Ref) (*checkpoint.Manifest, error) {
	return in.known.Load(), nil
}

// reach tells the instance of m, and returns all rows at it.
func (in *instance) reach(m *checkpoint.Manifest) reply {
	in.job.t.Helper()
	in.known.Store(m)
	return in.expect(fmt.Sprint("/v?timeout=1m&limit=1000&min_checkpoint=", m.Checkpoint), 200, "")
}

type reply struct {
	Checkpoint       record.CheckpointID
	Age              int64 `json:"age_ms"`
	Incomplete, Next string
	Rows             []row
}

// call sends GET, or POST if a space and a body follow the path. It returns compact JSON.
func (in *instance) call(target string) (status int, text string) {
	method := "GET"
	path, body, posts := strings.Cut(target, " ")
	if posts {
		method = "POST"
	}
	w := httptest.NewRecorder()
	in.ServeHTTP(w, httptest.NewRequest(method, root+path, strings.NewReader(body)))
	compact, err := json.Marshal(json.RawMessage(w.Body.Bytes()))
	if err != nil {
		in.job.t.Errorf("%s: %v", target, err)
	}
	return w.Code, string(compact)
}

func (in *instance) expect(target string, status int, part string) (r reply) {
	in.job.t.Helper()
	got, text := in.call(target)
	if got != status || !strings.Contains(text, part) || json.Unmarshal([]byte(text), &r) != nil {
		in.job.t.Fatalf("%.100s: got %d %.500s, want %d with %s", target, got, text, status, part)
	}
	return r
}

func (in *instance) eventually(target, part string) {
	in.job.t.Helper()
	in.job.kafka.Until(part, func(context.Context) error {
		if _, text := in.call(target); !strings.Contains(text, part) {
			return fmt.Errorf("%s gives %s", target, text)
		}
		return nil
	})
}

func wantRows(t testing.TB, got []row, want ...row) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("got the rows %.500s, want %.500s", fmt.Sprint(got), fmt.Sprint(want))
	}
}
