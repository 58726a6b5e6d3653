package restore

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// TestPositionsOfSourcesThatAreGone stay in checkpoints, but for those that were renamed.
func TestPositionsOfSourcesThatAreGone(t *testing.T) {
	position := func(source, topic string) record.Position { return record.Position{Source: source, Topic: topic} }
	a := &Point{Layout: Layout{Plan: &topology.Plan{Sources: []topology.Source{{Name: "sales", Topic: "orders"}, {Name: "views", Topic: "views"}}}}}
	a.Base.Positions = []record.Position{position("orders", "orders"), position("views", "views"), position("clicks", "clicks")}
	if got := a.UnreadPositions(); !slices.Equal(got, a.Base.Positions[2:]) {
		t.Errorf("kept are %v", got)
	}
}

// TestSamePlacesOfTwoSources of one topic, in whichever order a manifest has them.
func TestSamePlacesOfTwoSources(t *testing.T) {
	a, b := record.Position{Source: "a", TopicID: record.TopicID{1}, Offset: 100}, record.Position{Source: "b", TopicID: record.TopicID{1}, Offset: 90}
	if !samePositions([]record.Position{b, a}, []record.Position{a, b}) {
		t.Error("the same positions are taken for others")
	}
}
