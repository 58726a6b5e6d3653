package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/view"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// remembering has the job keep the last value of each key, which is text, a number or a list, beside the count.
func remembering(t *testing.T, b *bench) {
	t.Helper()
	graph, faults := topology.Compile(topology.Spec{
		Job:     b.settings.Job,
		Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "json"}},
		Operators: []topology.OperatorSpec{
			{Name: "all", From: []string{"src"}, Args: spectest.Filter("true")},
			{Name: "seen", From: []string{"all"}, Key: "[page]", Args: spectest.With(spectest.Aggregate(
				"last", "last(v)", "n", "count()", "first", "first(page)",
			), "emit", "on_checkpoint")},
		},
		Sinks: []topology.SinkSpec{
			{Name: "copies", Topic: b.copies, From: []string{"src"}, Format: "raw"},
			{Name: "counts", Topic: b.counts, From: []string{"seen"}},
		},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	b.settings.Graph = graph
}

// pages produces a record for each of n pages, and returns the state that it leaves, by key.
func (b *bench) pages(n int) map[string]string {
	b.t.Helper()
	want := map[string]string{}
	var rs []kafkatest.Record
	for i := range n {
		v := []string{`"text"`, "7", `[1,"x"]`, `""`, "0.5"}[i%5]
		rs = append(rs, kafkatest.Record{Partition: int32(i % 4), Value: fmt.Appendf(nil, `{"page":"/%d","v":%s}`, i, v)})
		want[fmt.Sprintf(`["/%d"]`, i)] = fmt.Sprintf(`{"last":%s,"n":1,"first":"/%d"}`, v, i)
	}
	b.e.Produce(b.in, rs...)
	b.produced += n
	return want
}

// look returns what a dump shows, by key.
func (b *bench) look(of sidecar.StateOf) map[string]string {
	b.t.Helper()
	seen := map[string]string{}
	b.inside(of, func(ctx context.Context, v *view.View) error {
		return sidecar.DumpState(ctx, b.settings, v, v.Operators(), func(r *view.Row) error {
			if _, twice := seen[string(r.Key)]; twice || r.LastRecord.IsZero() {
				return fmt.Errorf("key %s comes twice, or has no time", r.Key)
			}
			seen[string(r.Key)] = string(r.Value)
			return nil
		})
	})
	return seen
}

func (b *bench) inside(of sidecar.StateOf, use func(context.Context, *view.View) error) {
	b.t.Helper()
	store, err := checkpoint.OpenToRead(b.settings.Checkpoint.Store)
	if err != nil {
		b.t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, b.settings.Job)
	if err == nil {
		err = sidecar.LookInto(b.t.Context(), b.settings, catalog, of, use)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// TestLookIntoState of each back end and of a savepoint, key by key and as a whole.
func TestLookIntoState(t *testing.T) {
	for _, backend := range []statestore.Backend{statestore.Pebble, statestore.FS, statestore.Memory} {
		virtual.Subtest(t, string(backend), func(t *testing.T) {
			b := newBench(t, kafkatest.Fake(t).Endpoint, backend)
			remembering(t, b)
			want := b.pages(2000)
			b.start()
			b.awaitCopies()
			b.stop()
			b.savepoint("v1")
			for _, of := range []sidecar.StateOf{{}, {Savepoint: "v1"}} {
				if got := b.look(of); !maps.Equal(got, want) {
					t.Errorf("a dump of %+v has %d keys, want %d; [\"/2\"] is %s, want %s",
						of, len(got), len(want), got[`["/2"]`], want[`["/2"]`])
				}
				b.inside(of, func(ctx context.Context, v *view.View) error {
					for i := range 50 {
						key := fmt.Sprintf(`["/%d"]`, i*37)
						row, err := v.Get(ctx, "seen", key)
						if err != nil {
							return err
						}
						if string(row.Value) != want[key] {
							t.Errorf("%s: got %s, want %s", key, row.Value, want[key])
						}
					}
					_, err := v.Get(ctx, "seen", `["/none"]`)
					if absent := (*view.AbsentError)(nil); !errors.As(err, &absent) {
						t.Errorf("a key that is not there: %v", err)
					}
					return nil
				})
			}
		})
	}
}

// TestEveryInstanceShowsState while checkpoints come and go faster than instances tell each other how they are.
func TestEveryInstanceShowsState(t *testing.T) {
	virtual.Test(t, testEveryInstanceShowsState)
}

func testEveryInstanceShowsState(t *testing.T) {
	g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 2, 1).steady()
	for _, m := range g.members {
		m.settings.Checkpoint.Keep = 1
		m.start()
	}
	g.produce(170)
	g.awaitCopies()
	for _, m := range g.members {
		for i := range 17 {
			m.shows(fmt.Sprintf("k%d", i), `"value":{"count":10}`)
		}
		var refusal *admin.StateError
		if _, err := m.job.Lookup(t.Context(), "cuont", "k1"); !errors.As(err, &refusal) ||
			refusal.Reason != admin.UnknownOperator ||
			!strings.Contains(refusal.Text, "did you mean count?") {
			t.Errorf("%s answers %v for an operator that is not there", m.settings.Instance, err)
		}
		if _, err := m.job.Lookup(t.Context(), "count", "k99"); !errors.As(err, &refusal) || refusal.Reason != admin.NoEntry {
			t.Errorf("%s answers %v for a key that is not there", m.settings.Instance, err)
		}
	}
	g.stopAll()
}

// shows waits until an instance shows a key as wanted: one that follows learns of a commit a little later.
func (m *instance) shows(key, want string) {
	m.e.t.Helper()
	m.e.e.Until(m.settings.Instance+" shows "+want+" for "+key, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		got, err := m.job.Lookup(ctx, "count", key)
		if err == nil && !strings.Contains(string(got), want) {
			err = errors.New(string(got))
		}
		return err
	})
}
