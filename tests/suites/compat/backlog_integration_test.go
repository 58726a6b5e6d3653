//go:build integration

package compat

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"
)

// TestWaitingRecordsContinue kills the release while the orders of one partition wait for those of
// the other, which an open transaction holds back. Each partition alone has gaps above the TTL. So
// the totals are only right if the current binary sorts the waiting orders among the new ones.
func TestWaitingRecordsContinue(t *testing.T) {
	t.Parallel()
	forEach(t, sinceFifth, testBacklog)
}

func testBacklog(t *testing.T, r *release) {
	const keys, rounds, gap = 10, 8, 80 * time.Minute
	released, current := r.trees(t)
	j := newSumsJob(t, "INSERT INTO totals SELECT /*+ STATE_TTL('orders' = '1 h') */ k, SUM(amount) "+
		"FROM orders GROUP BY k;")

	at := time.Now().Add(-rounds * gap)
	j.kafka.Produce("orders", ordersOf(keys, 0, 1, at)...)
	held := j.kafka.Transactional("held").Begin()
	for range rounds {
		j.kafka.Produce("orders", ordersOf(keys, 1, 0, at.Add(gap/2))...)
		at = at.Add(gap)
		held.Write("orders", ordersOf(keys, 100, 1, at)...)
	}

	p := j.start(released, j.listen, nil)
	j.kafka.Until("a commit at the end of the first partition", func(ctx context.Context) error {
		m, err := j.lastCommitted(ctx, p)
		if offset := m.offset("orders", 0); err == nil && offset < keys*rounds {
			err = fmt.Errorf("the offset is %d", offset)
		}
		return err
	})
	must(t, p.Kill())
	held.Commit()
	for _, version := range []*tree{released, current} {
		if dump := version.run(t, "state", "dump", j.file); !bytes.Contains(dump, []byte(`"due"`)) {
			t.Fatalf("%s shows no waiting records:\n%s", version.weir, dump)
		}
	}

	j.killAt(current, r.midUpgrade())
	j.awaitTotals(j.start(current, j.listen, nil), keys, rounds*101)
}
