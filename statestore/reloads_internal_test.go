package statestore

import (
	"testing"
	"time"

	"github.com/weirstream/weir/statestore/internal/memtable"
)

func TestReloadShareFollowsRecentAccesses(t *testing.T) {
	var m reloadMeter
	for _, c := range []struct {
		second, accesses, reloads int64
		least, most               float64
	}{
		{1, 10, 10, 0, 0}, // too few to tell
		{2, 1e6, 5e5, 0.49, 0.51},
		{3, 2e6, 5e5, 0.2, 0.25},
		{63, 3e6, 5e5, 0, 0.01},
		{123, 4e6, 15e5, 0.99, 1},
		{423, 4e6, 15e5, 0, 0}, // idle
	} {
		got := m.observe(time.Unix(c.second, 0), memtable.Stats{Accesses: c.accesses, Reloads: c.reloads})
		if got < c.least || got > c.most {
			t.Errorf("%+v: the share is %v", c, got)
		}
	}
}
