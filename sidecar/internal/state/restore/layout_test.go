package restore

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/topology"
)

func TestASavepointKeepsTheLatestKnownWidth(t *testing.T) {
	out := func(n int) []checkpoint.Topic { return []checkpoint.Topic{{Topic: "out", Partitions: n}} }
	s, layout := copyJob(t, "out"), Layout{Outputs: out(8)}
	saved := &checkpoint.Savepoint{Groups: 128, Outputs: out(2)}

	for name, c := range map[string]struct {
		last *checkpoint.Manifest
		want int
	}{
		"another store":          {nil, 2},
		"not written since":      {&checkpoint.Manifest{Groups: 128}, 2},
		"spread and grown again": {&checkpoint.Manifest{Groups: 128, Outputs: out(4)}, 4},
		"spread over all":        {&checkpoint.Manifest{Groups: 128, Outputs: out(8)}, 0},
	} {
		if got := layout.widthsAfter(s, saved, c.last)["out"]; got != c.want {
			t.Errorf("%s: the width is %d, want %d", name, got, c.want)
		}
	}
}

func TestTheDefaultParallelismFollowsThePartitionsAtTheStart(t *testing.T) {
	for _, c := range []struct {
		fits                   bool
		most, partitions, want int
	}{{true, 64, 6, 6}, {true, 64, 1, 4}, {true, 2, 6, 2}, {false, 64, 6, 64}} {
		s := copyJob(t, "out")
		s.Subtasks, s.FitsTopics = c.most, c.fits
		inputs, _ := s.Graph.Topics()
		r := &Resolver{Options: Options{Settings: s}}

		for _, partitions := range []int{c.partitions, 12} {
			l := Layout{Partitions: topology.Partitions{inputs[0]: partitions, "out": 1}}
			if err := r.firstPlan(t.Context(), &l); err != nil {
				t.Fatal(err)
			}
			if l.Plan.Subtasks != c.want {
				t.Errorf("%+v: %d subtasks with %d partitions", c, l.Plan.Subtasks, partitions)
			}
		}
	}
}
