package restore

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/topology"
)

// TestRecordsInFlightNeedTheirPlace: what the pipeline does not have any more is named, with the way on, and left behind where that is
// accepted.
func TestRecordsInFlightNeedTheirPlace(t *testing.T) {
	plan := &topology.Plan{
		Sources: []topology.Source{{Name: "views"}}, Steps: []topology.Step{{Name: "count", Chain: 1}}, Outputs: []topology.Output{{Topic: "counts"}},
		Chains: []topology.Chain{{}, {}}, Edges: []topology.Edge{{To: 1, Out: []topology.Target{{Kind: topology.ToOutput}}}},
	}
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
		a.point.Base.InFlight = []record.InFlight{{Sources: c.sources, Channels: []record.Channel{c.channel}}}
		err := a.inFlightFits()
		var gone *failure.InFlightError
		if errors.As(err, &gone); (gone == nil) != (c.gone == nil) || gone != nil && !slices.Equal(gone.Gone, c.gone) {
			t.Errorf("%v of %v: %v, want %v gone", c.channel.Into, c.sources, err, c.gone)
		}
		if a.Settings.AcceptLoss = []string{failure.InFlight}; a.inFlightFits() != nil {
			t.Errorf("%v is not left behind though that is accepted", c.gone)
		}
	}
}
