package sidecar_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// TestAJobStopsGracefullyWhileAFunctionAsksForRetries then continues from a savepoint of that stop.
func TestAJobStopsGracefullyWhileAFunctionAsksForRetries(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var up atomic.Bool
		verbs, err := weir.Verbs(weir.WithFunc("copy", func(c *weir.Context[int, int], e weir.Event[int]) error {
			c.Emit(*e.Value)
			if !up.Load() {
				return fmt.Errorf("%w: card 4242", weir.Retry)
			}
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		graph, faults := verbs.Compile(topology.Spec{
			Job:     b.settings.Job,
			Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "json"}},
			Operators: []topology.OperatorSpec{
				{Name: "copy", From: []string{"src"}, Args: []verb.Arg{{Name: "process", Text: "copy"}}},
				{Name: "count", From: []string{"copy"}, Key: "key", Args: spectest.Aggregate("count", "count()")},
			},
			Sinks: []topology.SinkSpec{
				{Name: "counts", Topic: b.counts, From: []string{"count"}, Format: "int64"},
				{Name: "copies", Topic: b.copies, From: []string{"copy"}},
			},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		b.settings.Graph = graph
		b.produce(200)
		b.start()
		b.e.Until("an outage in the status, and a checkpoint during it", func(context.Context) error {
			s := b.job.Status()
			if len(s.Services) != 1 || len(s.Services[0].Outages) == 0 || s.Checkpoints.InFlightBytes == 0 {
				return fmt.Errorf("services %+v, checkpoints %+v", s.Services, s.Checkpoints)
			}
			if text := s.Services[0].Outages[0].Error; strings.Contains(text, "4242") {
				t.Errorf("the status quotes the function's error: %s", text)
			}
			return nil
		})
		b.stop()
		b.savepoint("waiting")

		up.Store(true)
		b.settings.Restore.Savepoint, b.settings.Subtasks = "waiting", 3
		b.start()
		b.awaitCopies()
		b.stop()
		b.check()
	})
}
