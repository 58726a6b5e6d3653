package consumer

import (
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/virtual"
)

// TestAPositionWithoutATopicIDAdoptsOne after a broker upgrade, so that a later recreation shows.
func TestAPositionWithoutATopicIDAdoptsOne(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		c, err := New(t.Context(), f.cluster, f.options([]record.Position{{Source: "src", Topic: "in", Offset: 5}}))
		if err != nil {
			t.Fatal(err)
		}
		if p := c.Positions(0)[record.SourcePartition{}]; p.Offset != 5 || p.TopicID.IsZero() {
			t.Errorf("the position is %+v", p)
		}
	})
}
