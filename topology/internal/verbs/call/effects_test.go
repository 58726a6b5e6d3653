package call

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/invoke"
)

func TestTheLimitOfResultsAppliesToEachEvent(t *testing.T) {
	const most = invoke.MaxResults
	for _, counts := range [][]int{{most, most}, {most + 1, 1}, {1, most + 1}, {1, most, 1}} {
		var outcome service.Outcome
		for event, n := range counts {
			outcome.Results = append(outcome.Results, slices.Repeat([]service.Result{{Of: event}}, n)...)
		}

		if err := convert(new(invoke.Effects), &outcome, managed.Outputs{}); (err != nil) != (slices.Max(counts) > most) {
			t.Errorf("events with %v results: %v", counts, err)
		}
	}
}
