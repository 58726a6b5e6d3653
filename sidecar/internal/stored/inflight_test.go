package restore

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/sidecar/internal/stored"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// TestRecordsInFlightNeedTheirPlace: what the pipeline does not have any more is named, with the way on, and left behind where that is
// accepted.
func TestRecordsInFlightNeedTheirPlace(t *testing.T) {
	plan := &topology.Plan{
		Sources: []topology.Source{{Name: "views"}}, Steps: []topology.Step{{Name: "count", Chain: 1}}, Outputs: []topology.Output{{Topic: "counts"}},
		Chains: []topology.Chain{{}, {}}, Edges: []topology.Edge{{To: 1, Out: []topology.Target{{Kind: topology.ToOutput}}}},
	}
	from := stored.Checkpoint{Manifest: &checkpoint.Manifest{Plan: "{}"}}
	channel := func(into ...string) record.Channel { return record.Channel{Into: into, Records: 3} }
	for _, c := range []struct {
		sources []string
		channel record.Channel
		gone    []string
	}{
		{[]string{"views"}, channel("operator count", "topic counts"), nil},
		{[]string{"views"}, channel("operator sum", "topic counts"), []string{"operator sum"}},
		{[]string{"views", "clicks"}, channel("operator sum", "topic sums"), []string{"operator sum", "source clicks", "topic sums"}},
	} {
		a := &attempt{plan: plan, Resolver: &Resolver{Options: Options{Settings: &settings.Settings{Logger: slog.New(slog.DiscardHandler)}}}}
		list := []record.InFlight{{Sources: c.sources, Channels: []record.Channel{c.channel}}}
		err := a.inFlightFits(from, list)
		var gone *failure.InFlightError
		if errors.As(err, &gone); (gone == nil) != (c.gone == nil) || gone != nil && !slices.Equal(gone.Gone, c.gone) {
			t.Errorf("%v of %v: %v, want %v gone", c.channel.Into, c.sources, err, c.gone)
		}
		if a.Settings.AcceptLoss = []string{failure.InFlight}; a.inFlightFits(from, list) != nil {
			t.Errorf("%v is not left behind though that is accepted", c.gone)
		}
	}
}

func TestInFlightRecordsAreNotMisread(t *testing.T) {
	graph := func(set, sum string) *topology.Graph {
		g, faults := topology.Compile(topology.Spec{
			Job: "job", Sources: []topology.SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
			Operators: []topology.OperatorSpec{
				{Name: "s", From: []string{"in"}, Args: []verb.Arg{{Name: "set", Items: []verb.Arg{{Name: set, Text: "fee"}}}}},
				{Name: "total", From: []string{"s"}, Key: "shop", Aggregate: []topology.NamedText{{Name: "n", Text: "sum(" + sum + ")"}}},
			},
			Sinks: []topology.SinkSpec{{Name: "out", Topic: "out", From: []string{"total"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		return g
	}
	from := stored.Checkpoint{Manifest: &checkpoint.Manifest{Plan: graph("cost", "fee").Blueprint().Text()}}
	for now, refused := range map[*topology.Graph]bool{
		graph("cost", "fee"): false, graph("charge", "fee"): false, graph("cost", "cost"): false, graph("charge", "charge"): true,
	} {
		plan, err := topology.NewPlan(now, topology.Partitions{"in": 2, "out": 2}, 2)
		if err != nil {
			t.Fatal(err)
		}
		step := slices.IndexFunc(plan.Steps, func(s topology.Step) bool { return s.Name == "total" })
		into := plan.Destinations([]topology.Target{{Kind: topology.ToStep, Index: step}})
		a := &attempt{plan: plan, Resolver: &Resolver{Options: Options{Settings: &settings.Settings{}}}}
		list := []record.InFlight{{Channels: []record.Channel{{Into: into, Records: 3}}}}
		if err := a.inFlightFits(from, list); (err != nil) != refused {
			t.Errorf("%s: %v", now.Blueprint().Text(), err)
		}
	}
}
