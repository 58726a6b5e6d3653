package stored

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// TestRecordsInFlightNeedTheirPlace: what the pipeline does not have any more is named, with the
// way on, and left behind where that is accepted.
func TestRecordsInFlightNeedTheirPlace(t *testing.T) {
	plan := &topology.Plan{
		Sources: []topology.Source{{Name: "views"}}, Steps: []topology.Step{{Name: "count", Chain: 1}},
		Outputs: []topology.Output{{Topic: "counts"}},
		Chains:  []topology.Chain{{}, {}}, Edges: []topology.Edge{{To: 1, Out: []topology.Target{{Kind: topology.ToOutput}}}},
	}
	from := Checkpoint{Manifest: &checkpoint.Manifest{Plan: "{}"}}
	channel := func(into ...string) record.Channel { return record.Channel{Into: into, Records: 3} }
	file, err := exchange.AppendRecords(nil, 0, []record.Record{{Source: 0}, {Source: 0}, {Source: -1}})
	if err != nil {
		t.Fatal(err)
	}
	content := func(context.Context, record.Blob) ([]byte, error) { return file, nil }
	for _, c := range []struct {
		sources []string
		channel record.Channel
		gone    []string
		records int
	}{
		{[]string{"views"}, channel("operator count", "topic counts"), nil, 0},
		{[]string{"views"}, channel("operator sum", "topic counts"), []string{"operator sum"}, 3},
		{[]string{"views", "clicks"}, channel("operator count"), nil, 0}, // no record is from clicks
		{[]string{"clicks", "views"}, channel("operator count"), []string{"source clicks"}, 2},
		{
			[]string{"clicks", "views"}, channel("operator sum", "topic sums"),
			[]string{"operator sum", "source clicks", "topic sums"}, 3,
		},
	} {
		s := copying(t, topology.SourceSpec{Name: "views", Topic: "views"})
		s.Logger = slog.New(slog.DiscardHandler)
		f := InFlight{
			From: from, Files: []record.InFlight{{Sources: c.sources, Channels: []record.Channel{c.channel}}}, Content: content,
		}
		_, err := f.Check(t.Context(), s, plan)
		e, refused := errors.AsType[*failure.InFlightError](err)
		if (err == nil) != (c.gone == nil) ||
			err != nil && (!refused || !slices.Equal(e.Gone, c.gone) || e.Records != c.records) {
			t.Errorf("%v of %v: %v, want %d records and %v gone", c.channel.Into, c.sources, err, c.records, c.gone)
		}
		s.AcceptLoss = forEdit(s, f.From, failure.InFlight)
		if _, err := f.Check(t.Context(), s, plan); err != nil {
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
				{Name: "total", From: []string{"s"}, Key: "shop", Args: spectest.Aggregate("n", "sum("+sum+")")},
			},
			Sinks: []topology.SinkSpec{{Name: "out", Topic: "out", From: []string{"total"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		return g
	}
	from := Checkpoint{Manifest: &checkpoint.Manifest{Plan: graph("cost", "fee").Blueprint().Text()}}
	for now, refused := range map[*topology.Graph]bool{
		graph("cost", "fee"): false, graph("charge", "fee"): false, graph("cost", "cost"): false,
		graph("charge", "charge"): true,
	} {
		plan, err := topology.NewPlan(now, topology.Partitions{"in": 2, "out": 2}, 2)
		if err != nil {
			t.Fatal(err)
		}
		step := slices.IndexFunc(plan.Steps, func(s topology.Step) bool { return s.Name == "total" })
		into := plan.Destinations([]topology.Target{{Kind: topology.ToStep, Index: step}})
		list := []record.InFlight{{Channels: []record.Channel{{Into: into, Records: 3}}}}
		if _, err := (InFlight{From: from, Files: list}).Check(t.Context(),
			copying(t, topology.SourceSpec{Name: "in", Topic: "in"}),
			plan); (err != nil) != refused {
			t.Errorf("%s: %v", now.Blueprint().Text(), err)
		}
	}
}

func TestInFlightRecordsFollowARespelledKey(t *testing.T) {
	planOf := func(key, condition, sum string) (plan *topology.Plan, into []string) {
		g, faults := topology.Compile(topology.Spec{
			Job: "job", Sources: []topology.SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
			Operators: []topology.OperatorSpec{
				{Name: "paid", From: []string{"in"}, Args: spectest.Filter(condition)},
				{Name: "total", From: []string{"paid"}, Key: key, Args: spectest.Aggregate("n", sum)},
			},
			Sinks: []topology.SinkSpec{{Name: "out", Topic: "out", From: []string{"total"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		plan, err := topology.NewPlan(g, topology.Partitions{"in": 2, "out": 2}, 2)
		if err != nil {
			t.Fatal(err)
		}
		step := slices.IndexFunc(plan.Steps, func(s topology.Step) bool { return s.Name == "total" })
		return plan, plan.Destinations([]topology.Target{{Kind: topology.ToStep, Index: step}})
	}
	for key, same := range map[string]bool{"value.shop": true, "value.sho": false, "shop2": false} {
		before, into := planOf("shop", "fee > 0", "sum(fee)")
		plan, want := planOf(key, "fee>0", "sum(value.fee)")
		f := InFlight{
			From:  Checkpoint{Manifest: &checkpoint.Manifest{Plan: before.Blueprint().Text()}},
			Files: []record.InFlight{{Channels: []record.Channel{{Into: into, Records: 3}}}},
		}
		_, err := f.Check(t.Context(), copying(t, topology.SourceSpec{Name: "in", Topic: "in"}), plan)
		got := f.Files[0].Channels[0].Into
		if (err == nil) != same || slices.Equal(got, want) != same {
			t.Errorf("by %s, the records go to %q: %v", key, got, err)
		}
	}
}
