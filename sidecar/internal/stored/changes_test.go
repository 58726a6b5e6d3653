package stored

import (
	"log/slog"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/topology"
)

func TestDropStateCoversStages(t *testing.T) {
	for _, c := range []struct {
		lost, dropped string
		allowed       bool
	}{
		{"totals.order", "totals", true}, {"totals.order", "totals.order", true},
		{"totals", "totals.order", false}, {"totals.rows", "totals.order", false}, {"totals2.order", "totals", false},
	} {
		s := &settings.Settings{Logger: slog.New(slog.DiscardHandler)}
		s.Restore.DropState = []string{c.dropped}
		list := []topology.Transition{{From: c.lost, Changes: []topology.Change{{Operator: c.lost, Loses: true}}}}
		if err := CheckLoss(s, Checkpoint{&checkpoint.Manifest{}}, list); (err == nil) != c.allowed {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestASourceThatBecomesATableIsRefused(t *testing.T) {
	graph := func(table string) *topology.Graph {
		g, faults := topology.Compile(topology.Spec{
			Job: "job", Sources: []topology.SourceSpec{{Name: "in", Topic: "in", Table: table}},
			Sinks: []topology.SinkSpec{{Name: "out", Topic: "out", From: []string{"in"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		return g
	}
	if Fits(&settings.Settings{Graph: graph("true")}, Checkpoint{&checkpoint.Manifest{Plan: graph("").Blueprint().Text()}}) {
		t.Error("the table would start without the rows before the stored offsets")
	}
}
