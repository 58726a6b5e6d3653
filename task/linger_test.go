package task

import (
	"testing"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
)

func TestOnlyABusySubtaskKeepsBatchesOpen(t *testing.T) {
	ch := exchange.NewChannel(1<<20, func() {}, func() {})
	edges := []edge{{mesh: new(exchange.Mesh), groups: 2, route: []int32{0, 1}, out: []*exchange.Channel{nil, ch}}}
	clock := time.Unix(1, 0)
	now := func() time.Time { return clock }
	for i, turn := range []struct {
		idle  bool
		takes time.Duration
		sent  int
	}{
		{sent: 1},
		{takes: maxLinger / 2}, {}, {takes: maxLinger / 2, sent: 3},
		{}, {}, {idle: true, sent: 2},
		{sent: 1},
	} {
		if !turn.idle {
			edges[0].split(&record.Batch{Records: []record.Record{{Group: 1}}}, now)
		}
		clock = clock.Add(turn.takes)
		flushEdges(edges, turn.idle, now)
		sent := 0
		if m, ok := ch.Receive(); ok {
			sent = len(m.Batch.Records)
		}
		if sent != turn.sent {
			t.Fatalf("turn %d has sent %d records, want %d", i, sent, turn.sent)
		}
	}
}
