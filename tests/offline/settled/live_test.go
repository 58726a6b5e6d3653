package settled

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
)

// An account gets a record every 62 seconds, so each record waits to learn whether the quiet partition
// has renewed its key. The account 0 is busy, and never waits.
func TestALiveRecordThatWaitsForATTLDelaysNoOtherResult(t *testing.T) {
	for _, query := range []string{
		"SELECT id, legs FROM balances",
		"SELECT 1, SUM(n) FROM (SELECT id, COUNT(*) AS n FROM transfers GROUP BY id)",
	} {
		graph := compile(t, balances+"INSERT INTO totals "+query, "ttl' = '0'", "ttl' = '1 min'")
		j := start(t, offline.Options{Graph: graph, Subtasks: 2})
		o := j.Options()
		o.Partitions["transfers"] = 200
		must(t, j.Restart(o))

		silent := 0
		for second := range 80 {
			before := len(j.Output("totals"))
			for _, id := range []int{0, 1 + second%62} {
				j.send("transfers", id, fmt.Sprintf(`"payee":%d,"cents":1`, id))
			}
			j.commit()
			j.Wait(time.Second)
			if second > 20 && len(j.Output("totals")) == before {
				silent++
			}
		}
		if silent > 0 {
			t.Errorf("%s: %d checkpoints have no result", query, silent)
		}
	}
}

// A record of the account 1 waits, and a count by account cannot show a part of it.
func TestNetChangesWithoutTransientRowsDoNotWaitForATTL(t *testing.T) {
	j := startSplitTransfer(t, `INSERT INTO totals SELECT payee, COUNT(*) FROM transfers GROUP BY payee`,
		"'topic' = 'totals'", "'topic' = 'totals', 'weir.emit' = 'on_checkpoint'")
	// After a restart, the record counts as a backlog.
	must(t, j.Restart(j.Options()))
	j.Stall("transfers", 1, true)
	j.send("transfers", 2, `"payee":2,"cents":0`)
	j.commit()
	if got := j.lastRows()[`{"id":2}`]; got != 2 {
		t.Errorf("the count is %d, want 2", got)
	}
}
