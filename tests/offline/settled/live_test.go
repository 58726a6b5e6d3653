package settled

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
)

// sendWhileKeysExpire sends two transfers a second, and counts the checkpoints without a result. An
// account pays every 62 seconds, so its record waits to learn whether the quiet partition has renewed
// it. Its row in orders changes just before that. The account 0 is busy, and never waits.
func sendWhileKeysExpire(t *testing.T, query string, replacements ...string) (j job, silent int) {
	graph := compile(t, balances+"INSERT INTO totals "+query, append(replacements, "ttl' = '0'", "ttl' = '1 min'")...)
	j = start(t, offline.Options{Graph: graph, Subtasks: 2})
	o := j.Options()
	o.Partitions["transfers"] = 200
	must(t, j.Restart(o))

	inputs, _ := graph.Topics()
	for second := range 80 {
		before := len(j.Output("totals"))
		for _, id := range []int{0, 1 + second%62} {
			if slices.Contains(inputs, "orders") {
				j.send("orders", id, fmt.Sprintf(`"amount":%d`, second))
			}
			j.send("transfers", id, `"payee":0,"cents":1`)
		}
		j.commit()
		j.Wait(time.Second)
		if second > 20 && len(j.Output("totals")) == before {
			silent++
		}
	}
	return j, silent
}

func TestALiveRecordThatWaitsForATTLDelaysNoOtherResult(t *testing.T) {
	const counts = "(SELECT id, COUNT(*) AS n FROM transfers GROUP BY id)"
	for _, query := range []string{
		"SELECT id, legs FROM balances",
		"SELECT 1, SUM(n) FROM " + counts + " WHERE n < 1000",
		"SELECT b.id, legs + amount FROM balances b JOIN orders o ON o.id = b.id",
		"SELECT o.id, legs + amount FROM orders o LEFT JOIN balances b ON b.id = o.id",
	} {
		if _, silent := sendWhileKeysExpire(t, query); silent > 0 {
			t.Errorf("%s: %d checkpoints have no result", query, silent)
		}
	}
}

// The balances add up to 0, and each transfer has two legs.
func TestATotalOfExpiringGroupsHasEachWholeRecordAtOnce(t *testing.T) {
	const delayed = "cents INT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', " +
		"WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)"
	for _, columns := range []string{"cents INT)", delayed} {
		j, _ := sendWhileKeysExpire(t, "SELECT 1, SUM(legs) + 1000 * SUM(balance) FROM balances", "cents INT)", columns)
		var want []int
		for second := range 80 {
			want = append(want, 4*(second+1))
		}
		if got := j.totals(); !slices.Equal(got, want) {
			t.Errorf("with %s, the totals are %v", columns, got)
		}
	}
}

// The credit waits if a result depends on whether it starts the account 1 again.
func TestARecordWaitsForAnExpiryThatAResultShows(t *testing.T) {
	for query, waits := range map[string]bool{
		"SELECT 1, SUM(balance) + SUM(legs) FROM balances":                                    false,
		"SELECT 1, MAX(most) FROM (SELECT MAX(cents) AS most FROM transfers GROUP BY payee)":  false,
		"SELECT 1, SUM(most) FROM (SELECT MAX(cents) AS most FROM transfers GROUP BY payee)":  true,
		"SELECT 1, MAX(balance) FROM balances":                                                true,
		"SELECT 1, SUM(balance) + COUNT(*) FROM balances":                                     true,
		"SELECT 1, SUM(DISTINCT balance) FROM balances":                                       true,
		"SELECT 1, SUM(ABS(balance)) FROM balances":                                           true,
		"SELECT 1, SUM(balance) FILTER (WHERE legs = 1) FROM balances":                        true,
		"SELECT 1, SUM(balance) FROM used":                                                    true,
		"SELECT MOD(id, 2), SUM(balance) FROM balances GROUP BY MOD(id, 2)":                   true,
		"SELECT 0, SUM(balance) FROM balances UNION ALL SELECT 1, MIN(balance) FROM balances": true,
	} {
		j := startSplitTransfer(t, "INSERT INTO totals "+query)
		waiting := int64(0)
		for subtask := range j.Options().Subtasks {
			for i := range j.Stats(subtask).Steps {
				waiting += j.Stats(subtask).Steps[i].WaitingForTTL.Load()
			}
		}
		if waiting > 0 != waits {
			t.Errorf("%s: %d records wait", query, waiting)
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
