package restore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/topology"
)

// loaderBeside returns the loader of a dry run, in a cluster whose topic has a record.
func loaderBeside(t *testing.T, s *settings.Settings, topic string) *loader {
	t.Helper()
	cluster := kafkatest.Fake(t)
	cluster.CreateExactTopic(topic, 1)
	cluster.Produce(topic, kafkatest.Record{Key: []byte("a-1"), Value: []byte("{}")})
	s.Kafka.Brokers, s.Timeouts.Start = cluster.Brokers(), time.Minute

	store, err := checkpoint.NewDir(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, "job")
	if err != nil {
		t.Fatal(err)
	}
	partitions := topology.Partitions{"in": 1, "out": 1}
	plan, err := topology.NewPlan(s.Graph, partitions, s.Subtasks)
	if err != nil {
		t.Fatal(err)
	}
	return &loader{settings: s, catalog: catalog, layout: Layout{Plan: plan, Partitions: partitions}}
}

func TestAHeadStartAbandonsNoBacklog(t *testing.T) {
	cursors := []record.Position{{Topic: "removed", LeaderEpoch: -1}}
	for name, last := range map[string]*checkpoint.Manifest{
		"database": {Sinks: checkpoint.Sinks{Delivered: cursors}},
		"service":  {Cursors: cursors},
	} {
		t.Run(name, func(t *testing.T) {
			s := copyJob(t, "out")
			last.Plan, last.Era = s.Graph.Blueprint().Text(), checkpoint.Era{Pipeline: "former", Run: "run"}
			b := rebuilder{load: loaderBeside(t, s, "removed"), last: last}
			plan := plannedRebuild{Rebuild: &repair.Rebuild{Repair: new(checkpoint.Repair)}}
			head := &checkpoint.Manifest{Plan: last.Plan, Repair: new(checkpoint.Repair)}

			_, err := b.beginReplay(t.Context(), plan, head)
			if err == nil || !strings.Contains(err.Error(), "deliver:removed") {
				t.Fatalf("the handover gives %v", err)
			}

			// The preview of a rebuild has no head start, and its flag must suffice.
			_, err = b.startOver(t.Context(), plan)
			loss, ok := errors.AsType[*failure.StateLossError](err)
			if !ok {
				t.Fatalf("the preview gives %v", err)
			}
			s.Restore.DropState = consenttest.Values(t, loss.Option(), "--drop-state=deliver:removed")
			at, err := b.beginReplay(t.Context(), plan, head)
			if err != nil || len(at.Base.Cursors) != len(last.Cursors) {
				t.Errorf("with the flag, the handover gives %+v and %v", at, err)
			}
		})
	}
}

func TestASavepointDoesNotAllowOtherKeysInATopic(t *testing.T) {
	const pipeline = `version: 1
job: job
sources: {in: {topic: in, format: json, table: true}}
sinks: {out: {from: in, topic: out, key: '"%s" + key', deliver: {url: "http://127.0.0.1:1/"}}}`
	graph := func(prefix string) *topology.Graph {
		c, err := config.Parse("job.yaml", fmt.Appendf(nil, pipeline, prefix), nil)
		if err != nil {
			t.Fatal(err)
		}
		return c.Graph
	}
	saved := &checkpoint.Saved{Savepoint: &checkpoint.Savepoint{
		Name: "saved", Groups: 128, Plan: []byte(graph("a-").Blueprint().Text()),
	}}

	for prefix, refused := range map[string]bool{"a-": false, "b-": true} {
		s := copyJob(t, "out")
		s.Graph = graph(prefix)
		load := loaderBeside(t, s, "out")
		load.last = &checkpoint.Manifest{Outputs: []checkpoint.Topic{{Topic: "out", Partitions: 1}}}
		_, err := load.savepoint(t.Context(), chosenSavepoint{saved: saved, name: saved.Name, byFlag: true})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "keys:out") {
			t.Errorf("with the prefix %s, the restore gives %v", prefix, err)
		}
	}
}
