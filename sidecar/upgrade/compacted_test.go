package upgrade

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/broker/scan"
)

func TestTheSearchForCompactionCoversEachSourceOfATopic(t *testing.T) {
	logs := []scan.Span{{From: 5, To: 100}, {From: 0, To: 50}}
	got := replayedSpans(logs, []Input{
		{Source: "early", From: 0, To: 60},
		{Source: "late", From: 40, To: 90},
		{Source: "early", Partition: 1, From: 10, To: 20},
		{Source: "late", Partition: 1, From: 50, To: 70},
	})
	if want := []scan.Span{{From: 5, To: 90}, {From: 10, To: 20}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
