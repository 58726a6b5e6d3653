package cli

import (
	"strings"
	"testing"
)

// The brokers of editedScript refuse connections.
func TestTheQueriesOfAPlanNeedNoBrokers(t *testing.T) {
	_, want, _ := weir(t, "plan", editedScript(t), "--output", "queries",
		"--partitions", "orders=8,customers=2,tiers=4,shops=1")

	for _, edit := range [][]string{nil, {"'topic' = 'orders'", "'topic-pattern' = 'orders.*'"}} {
		_, got, errOut := weir(t, "plan", editedScript(t, edit...), "--output", "queries")
		if got != want || !strings.Contains(got, "stores") {
			t.Errorf("%q gives\n%s%s\nwant\n%s", edit, got, errOut, want)
		}
	}
}

func TestAPlanSaysOnlyOfUnsortedStepsThatTheyFollowArrival(t *testing.T) {
	const most = "MAX(amount) FROM orders GROUP BY shop"
	timed := []string{
		"amount INT)", "amount INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)",
		most, most + ", TUMBLE(ts, INTERVAL '1' HOUR)",
	}

	const running = "INSERT INTO tiers"
	for start, want := range map[string]bool{running: true, "-- ": false} {
		file := editedScript(t, append(timed, running, start)...)
		_, out, errOut := weir(t, "plan", file, "--partitions", "orders=1,customers=1,tiers=1,shops=1")
		if strings.Contains(out, "orders: Records are processed as they arrive") != want || !strings.Contains(out, "idle") {
			t.Errorf("with %q:\n%s%s", start, out, errOut)
		}
	}
}
