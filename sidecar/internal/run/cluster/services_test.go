package cluster

import (
	"testing"

	"github.com/weirstream/weir/sidecar/control"
)

func TestSubtasksMoveOnlyToAnInstanceThatReachesMore(t *testing.T) {
	brief, lasting := control.Outage{}, control.Outage{Lasting: true}
	members := []control.Member{{ID: "a", Subtasks: []int{0}}, {ID: "b"}}
	for name, c := range map[string]struct {
		a, b            outages
		moves, excluded bool
	}{
		"no outage":                      {nil, nil, false, false},
		"a brief outage":                 {outages{brief}, nil, false, true},
		"a lasting outage":               {outages{lasting}, nil, true, true},
		"the other has just lost it too": {outages{lasting}, outages{brief}, false, false},
		"an instance without subtasks":   {nil, outages{lasting}, false, false},
		"a shared service is down too":   {outages{lasting, lasting}, outages{lasting}, true, true},
	} {
		s := serviceMap{"a": c.a, "b": c.b}
		if s.needsMove(members) != c.moves || s.excludes("a") != c.excluded {
			t.Errorf("%s: moves %v, excluded %v", name, s.needsMove(members), s.excludes("a"))
		}
	}
}
