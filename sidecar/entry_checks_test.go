package sidecar_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// wantRefusal compares a pipeline with stored state. An empty text stands for no refusal.
func (b *bench) wantRefusal(pipeline *topology.Graph, against, text string) {
	b.t.Helper()
	s := b.settings
	s.Graph = pipeline
	c, err := sidecar.Compare(b.t.Context(), s, b.catalog(), against)
	if err != nil {
		b.t.Fatal(err)
	}
	refusal := errors.Join(c.Refusals...)
	if (refusal == nil) != (text == "") || !strings.Contains(fmt.Sprint(refusal), text) {
		b.t.Errorf("against %s: got %v, want %q; the changes are %v", against, refusal, text, c.Changes)
	}
}

func TestARollThatRemovesRetryWaitsForTheEvents(t *testing.T) {
	virtual.Test(t, testARollThatRemovesRetryWaitsForTheEvents)
}

func testARollThatRemovesRetryWaitsForTheEvents(t *testing.T) {
	var unlocked atomic.Bool
	server := virtual.Serve(t, servicetest.Service{Partial: true, Func: func(in *servicetest.Invocation) error {
		if string(in.Value) == "1" && !unlocked.Load() {
			return servicetest.ErrRetryKey
		}
		in.Results = []servicetest.Result{{Value: in.Value}}
		return nil
	}})
	const pipeline = `
sources: {src: {topic: %s, format: json}}
operators: {copy: {from: src, key: key, call: {url: %q}%s}}
sinks: {copies: {from: copy, topic: %s}}
`
	g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3).steady()
	before := g.graphOf(pipeline, g.in, server.URL, ", retry: {after: ["+strings.Repeat("1s, ", 99)+"1s]}", g.copies)
	after := g.graphOf(pipeline, g.in, server.URL, "", g.copies)
	g.e.Produce(g.in, keyedText(0, "locked", "0"), keyedText(0, "locked", "1"))
	for _, m := range g.members {
		m.restart(before)
	}
	g.awaitRows(g.copies, 1)

	g.members[0].restart(after)
	g.members[0].awaitRefusal("the state of operator copy")
	g.wantRefusal(after, "checkpoint", "events still wait for a retry")

	unlocked.Store(true)
	g.members[0].ready()
	g.members[1].restart(after)
	g.awaitRevision(after, 2)
	g.wantCopies("0", "1")
}

func TestAComparisonChecksStoredValues(t *testing.T) {
	virtual.Test(t, testAComparisonChecksStoredValues)
}

func testAComparisonChecksStoredValues(t *testing.T) {
	const pipeline = `
sources: {src: {topic: %s, format: json%s}}
operators: {latest: {from: src, key: key, aggregate: {v: last(v)}}}
sinks: {copies: {from: latest, topic: %s}}
`
	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
	b.settings.Graph = b.graphOf(pipeline, b.in, "", b.copies)
	b.e.Produce(b.in, keyedText(0, "k", `{"v":"text"}`))
	b.start()
	b.awaitRows(b.copies, 1)
	b.stop()
	b.savepoint("saved")

	for _, against := range []string{"checkpoint", "savepoint:saved"} {
		b.wantRefusal(b.graphOf(pipeline, b.in, ", fields: {v: int}", b.copies), against, "undo the type change")
		b.wantRefusal(b.graphOf(pipeline, b.in, ", fields: {v: string}", b.copies), against, "")
	}
}
