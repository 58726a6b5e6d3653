package cluster

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/raftcoord"
)

func TestAnEarlierReleaseIsASpareInABackfill(t *testing.T) {
	c := &Node{registry: newRegistry(0, nil, slog.New(slog.DiscardHandler))}
	all := []*remote{{id: "old", level: peer.LevelRevisions}, {id: "new", level: peer.LevelBackfill}}
	for level, want := range map[int64][]string{0: {"old", "new"}, peer.LevelBackfill: {"new"}} {
		backfills := level > 0
		c.requiredLevel.Store(level)
		if got := pickWorkers(c.candidates(all, nil), raftcoord.State{}, len(all)); !slices.Equal(got, want) {
			t.Errorf("backfill %t: the workers are %v, want %v", backfills, got, want)
		}
		if reason, unable := c.spareReason(all[0], all, false); unable || (reason != "") != backfills {
			t.Errorf("backfill %t: the old instance has the reason %q, and unable is %t", backfills, reason, unable)
		}
	}
}

func TestAnEarlierReleaseIsNotReadyWithStateInForm2(t *testing.T) {
	c := &Node{registry: newRegistry(0, nil, slog.New(slog.DiscardHandler))}
	all := []*remote{{id: "old", level: peer.LevelStateForms - 1}, {id: "new", level: peer.LevelStateForms}}
	for _, level := range []int{peer.LevelStateForms, 0} {
		c.SetStateLevel(level)
		used := level > 0
		for _, m := range all {
			want := used && m.id == "old"
			if reason, unable := c.spareReason(m, all, false); unable != want || (reason != "") != want {
				t.Errorf("form 2 %t: the %s instance has the reason %q, and unable is %t", used, m.id, reason, unable)
			}
		}
	}
}

func TestAnEarlierReleaseIsNotReadyWithShortcuts(t *testing.T) {
	c := &Node{registry: newRegistry(0, nil, slog.New(slog.DiscardHandler))}
	c.SetStateLevel(peer.LevelShortcuts)

	for level, want := range map[int]bool{peer.LevelShortcuts - 1: true, peer.LevelShortcuts: false} {
		m := &remote{id: "other", level: level}
		if reason, unable := c.spareReason(m, []*remote{m}, false); unable != want {
			t.Errorf("level %d has the reason %q, and unable is %t", level, reason, unable)
		}
	}
}
