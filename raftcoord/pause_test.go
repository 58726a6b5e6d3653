package raftcoord

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAWriteDuringAPauseIsNoHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const look = time.Second
		n := &Node{opts: Options{DiskTimeout: 4 * look}, fatal: make(chan error, 1), store: watch(nil, nil, nil)}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go n.watchDisk(ctx)
		oldWriteFor := func(d time.Duration) {
			n.store.mu.Lock()
			n.store.mu.started[0] = time.Now().Add(-time.Hour)
			n.store.mu.Unlock()
			time.Sleep(d)
			n.store.mu.Lock()
			clear(n.store.mu.started)
			n.store.mu.Unlock()
			time.Sleep(2 * look)
		}
		oldWriteFor(look + look/2)
		if len(n.fatal) > 0 {
			t.Fatal(<-n.fatal)
		}
		oldWriteFor(2 * look)
		if len(n.fatal) == 0 || !errors.Is(<-n.fatal, ErrDisk) {
			t.Error("a write that hangs went unnoticed")
		}
	})
}
