package sidecar_test

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// TestABoundedRunWaitsForAKeyThatIsRetried also crashes and rescales the job while the key waits.
func TestABoundedRunWaitsForAKeyThatIsRetried(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var unlocked atomic.Bool
		verbs, err := weir.Verbs(weir.WithFunc("copy", func(c *weir.Context[int, int], e weir.Event[int]) error {
			c.Emit(*e.Value)
			if *e.Value == 1 && !unlocked.Load() || *e.Value == 2 && c.Tries() == 0 {
				return weir.RetryKey
			}
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}

		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		after := verb.Arg{Name: "after", Items: slices.Repeat([]verb.Arg{{Text: "1s"}}, 100)}
		args := []verb.Arg{{Name: "process", Text: "copy"}, {Name: "retry", Items: []verb.Arg{after}}}
		graph, faults := verbs.Compile(topology.Spec{
			Job:       b.settings.Job,
			Sources:   []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "json"}},
			Operators: []topology.OperatorSpec{{Name: "copy", From: []string{"src"}, Key: "key", Args: args}},
			Sinks:     []topology.SinkSpec{{Name: "copies", Topic: b.copies, From: []string{"copy"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}

		b.settings.Graph, b.settings.Until = graph, "end"
		b.e.Produce(b.in, keyedText(0, "locked", "1"), keyedText(0, "locked", "2"), keyedText(0, "free", "3"))
		b.start()
		b.e.Until("two waiting events, and the result of the other key", func(context.Context) error {
			waits := func(o jobstatus.Operator) bool { return o.Retries != nil && o.Retries.Events == 2 }
			if s := b.job.Status(); !slices.ContainsFunc(s.Operators, waits) || len(b.e.ReadCommitted(b.copies)) == 0 {
				return fmt.Errorf("operators %+v", s.Operators)
			}
			return nil
		})
		b.crash()
		b.wantCopies("3")

		unlocked.Store(true)
		b.settings.Subtasks = 3
		b.finishes()
		b.wantCopies("1", "2", "3")
	})
}

func TestACallStopsGracefullyAtTheLimitOfRetries(t *testing.T) {
	virtual.Test(t, testACallStopsGracefullyAtTheLimitOfRetries)
}

func testACallStopsGracefullyAtTheLimitOfRetries(t *testing.T) {
	server := virtual.Serve(t, servicetest.Service{Partial: true, Func: func(in *servicetest.Invocation) error {
		if string(in.Value) == "1" && in.Tries == 0 {
			return servicetest.ErrRetryKey
		}
		in.Results = []servicetest.Result{{Value: in.Value}}
		return nil
	}})
	const pipeline = `
sources: {src: {topic: %s, format: json}}
operators: {copy: {from: src, key: key, call: {url: %q}, retry: {after: %s, max_waiting: 1}}}
sinks: {copies: {from: copy, topic: %s}}
`
	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
	b.settings.Graph = b.graphOf(pipeline, b.in, server.URL, "1h", b.copies)
	b.e.Produce(b.in, keyedText(0, "locked", "1"))
	b.start()
	b.e.Until("a full operator", func(context.Context) error {
		full := func(o jobstatus.Operator) bool { return o.Retries != nil && o.Retries.Full }
		if s := b.job.Status(); !slices.ContainsFunc(s.Operators, full) {
			return fmt.Errorf("operators %+v", s.Operators)
		}
		return nil
	})
	b.e.Produce(b.in, keyedText(0, "locked", "2"))
	b.stop()

	b.settings.Graph = b.graphOf(pipeline, b.in, server.URL, "1ms", b.copies)
	b.start()
	b.awaitRows(b.copies, 2)
	b.stop()
	b.wantCopies("1", "2")
}
