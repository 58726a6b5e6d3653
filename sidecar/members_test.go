package sidecar

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
)

func TestWhoIsExpected(t *testing.T) {
	servers := []string{"a", "b", "c", "d"}
	for name, c := range map[string]struct {
		coordinated record.Attempt
		state       raftcoord.State
		want        []string
	}{
		"all others at the beginning":            {-1, raftcoord.State{}, []string{"b", "c", "d"}},
		"after a coordinator those that it had":  {-1, raftcoord.State{Attempt: 3, Leader: "b", Participants: []string{"a", "b", "d"}}, []string{"d"}},
		"as spare all but the coordinator":       {2, raftcoord.State{Attempt: 3, Leader: "b", Participants: []string{"b", "c"}}, []string{"c", "d"}},
		"those that are there in further ones":   {3, raftcoord.State{Attempt: 3, Leader: "a", Participants: servers}, nil},
		"after a restart those of its last time": {-1, raftcoord.State{Attempt: 3, Leader: "a", Participants: []string{"a", "c"}}, []string{"c"}},
	} {
		if got := expectedMembers("a", c.coordinated, c.state, servers); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestWhenToGoOnWithOthers(t *testing.T) {
	for name, c := range map[string]struct {
		here       []presence
		joinAtOnce bool
		want       bool
	}{
		"nobody":                 {nil, true, false},
		"all work":               {[]presence{{"a", true, false, false}}, true, false},
		"a new one":              {[]presence{{"a", true, false, false}, {"b", false, false, false}}, true, true},
		"a new one that waits":   {[]presence{{"b", false, false, false}}, false, false},
		"a worker leaves":        {[]presence{{"a", true, true, false}}, false, true},
		"a spare leaves":         {[]presence{{"a", true, false, false}, {"b", false, true, false}}, true, false},
		"a spare leaves, or not": {[]presence{{"b", false, true, false}, {"c", false, false, false}}, true, true},
		"another pipeline":       {[]presence{{"a", true, false, false}, {"b", false, false, true}}, true, false},
		"it leaves":              {[]presence{{"a", true, false, false}, {"b", false, true, true}}, true, false},
	} {
		if got := restaffing(c.here, c.joinAtOnce); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestWhoIsLeftOutDoesNotTakeTheJobOver(t *testing.T) {
	state := raftcoord.State{Attempt: 3, Leader: "b", Participants: []string{"b", "c"}}
	for name, c := range map[string]struct {
		own  string
		here []presence
		want bool
	}{
		"one with the job's pipeline is there": {"a", []presence{{"c", false, false, true}}, true},
		"it leaves":                            {"a", []presence{{"c", false, true, true}}, false},
		"all that are there have the new one":  {"a", []presence{{"c", false, false, false}}, false},
		"another that was left out":            {"a", []presence{{"d", false, false, true}}, false},
		"its own is the job's":                 {"c", []presence{{"b", false, false, true}}, false},
	} {
		if got := yielding(c.own, state, c.here); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
