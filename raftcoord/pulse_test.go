package raftcoord

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestEachFollowerGetsOneHeartbeatInAPeriod(t *testing.T) {
	p := newPulse(400 * time.Millisecond)
	for _, c := range []struct {
		follower raft.ServerID
		at, wait int64
	}{
		{"a", 1030, 0}, {"a", 1080, 20}, {"b", 1090, 0}, {"a", 1100, 0}, {"b", 1150, 0}, {"b", 1199, 1},
		{"a", 1210, 0}, // it has missed a tick, and does not wait for the next
	} {
		if got := p.admit(c.follower, time.UnixMilli(c.at)).Milliseconds(); got != c.wait {
			t.Errorf("%+v: waits %d ms", c, got)
		}
	}
}
