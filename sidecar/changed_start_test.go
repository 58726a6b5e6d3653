package sidecar_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

func TestAChangedStartIsReported(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		startingAt := func(start topology.Start) *topology.Graph {
			return b.revised(func(s *topology.Spec) { s.Sources[0].Start = start })
		}
		expect := func(where string, shown any, warns bool) {
			t.Helper()
			if strings.Contains(fmt.Sprint(shown), "has no effect") != warns {
				t.Errorf("start %v: %s has %v, want a warning: %t", b.settings.Graph.Sources[0].Start, where, shown, warns)
			}
		}
		run := func(warns bool) {
			b.start()
			b.produce(5)
			b.awaitCopies()
			expect("the status", b.job.Status().Warnings, warns)
			b.stop()
		}

		past := time.Date(2020, 1, 31, 0, 0, 0, 0, time.UTC)
		b.settings.Graph = startingAt(topology.Start{At: past})
		run(false)
		b.savepoint("first")

		// Later versions must read this note.
		note, err := b.catalog().Notes("sources").Get(t.Context(), "starts-1")
		if want := `{"src":"2020-01-31T00:00:00Z"}`; err != nil || note != want {
			t.Errorf("the note is %s (%v), want %s", note, err, want)
		}

		for _, c := range []struct {
			start topology.Start
			warns bool
		}{
			{topology.Start{At: past.In(time.FixedZone("", 3600))}, false},
			{topology.Start{}, true},
			{topology.Start{Ago: time.Hour}, true},
			{topology.Start{Ago: time.Hour}, false},
			{topology.Start{Group: "billing"}, true},
		} {
			before := b.settings.Graph
			b.settings.Graph = startingAt(c.start)

			comparison, err := sidecar.ComparePipelines(before, b.settings.Graph, "old.yaml")
			if err != nil {
				t.Fatal(err)
			}
			expect("the plan against a file", comparison.Changes, c.warns)

			for _, against := range []string{"checkpoint", "savepoint:first"} {
				comparison, err := sidecar.Compare(t.Context(), b.settings, b.catalog(), against)
				if err != nil {
					t.Fatal(err)
				}
				expect("the plan against "+against, comparison.Changes, c.warns)
			}
			run(c.warns)
		}
		b.check()
	})
}
