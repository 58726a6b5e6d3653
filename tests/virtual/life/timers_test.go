package life

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/servicetest"
)

// timerFunctions declares the functions with state. screen is dropRepeats.
const timerFunctions = `CREATE FUNCTION tally(input TABLE) RETURNS TABLE (a BIGINT, b BIGINT) WITH ('url' = '@tally');
CREATE FUNCTION screen(input TABLE) RETURNS TABLE (country INT, amount INT) WITH ('url' = '@screen');
`

// dueOrders are the orders below the limit, each with a time 5 seconds after its own.
const dueOrders = "(SELECT *, ts + INTERVAL '5' SECOND AS due FROM orders WHERE amount < @limit)"

// The queries with timers. A lost timer or a lost row leaves a sum behind its reference.
var (
	tallied = &query{
		sql:    "SELECT * FROM tally((SELECT shop, amount FROM orders WHERE amount < @limit) PARTITION BY shop)",
		expect: sumBy(change.shop),
	}
	sifted = &query{
		sql: "WITH passed AS (SELECT * FROM screen((SELECT * FROM orders WHERE amount < @limit) PARTITION BY shop, " +
			"on_time => DESCRIPTOR(ts))) SELECT country, window_start, SUM(amount), COUNT(*) " +
			"FROM TUMBLE(passed, rowtime, INTERVAL '5' SECOND) GROUP BY country, window_start, window_end",
		expect: sumWindowsBy(func(c change) int { return c.country }), timed: true, window: windowSize,
	}
	postponed = &query{
		sql:    "SELECT id, seq, amount FROM DELAY(" + dueOrders + " PARTITION BY id, DESCRIPTOR(due))",
		expect: copyOrders, appends: true,
	}
	deferred = &query{
		sql: "SELECT shop, SUM(amount), COUNT(*) FROM DELAY(" + dueOrders + " PARTITION BY shop, DESCRIPTOR(due)) " +
			"GROUP BY shop",
		expect: sumBy(change.shop),
	}
	// Each order counts in the window after its own, so a result may come one window later.
	shifted = &query{
		sql: "WITH held AS (SELECT * FROM DELAY(" + dueOrders + " PARTITION BY id, DESCRIPTOR(due), DESCRIPTOR(ts))) " +
			"SELECT country, window_start - INTERVAL '5' SECOND, SUM(amount), COUNT(*) " +
			"FROM TUMBLE(held, rowtime, INTERVAL '5' SECOND) GROUP BY country, window_start, window_end",
		expect: sumWindowsBy(func(c change) int { return c.country }), timed: true, window: 2 * windowSize,
	}
)

// A job with a function cannot be repaired without calling it again. So a life with functions edits
// only their queries, which weir verify does not check.
var (
	timersTheme = theme{
		job:    "instances={1|1|3} parallelism={1..3} {unaligned||}",
		always: []string{"totals", "tallied", "sifted"},
		menu:   slices.Concat(faults, faults[:2], outages, traffic, []string{"edit {tallied|sifted}={30..99} ROLL"}),
		length: 6,
	}
	delaysTheme = theme{
		job:    "instances={1|1|3} parallelism={1..3} {unaligned||}",
		always: []string{"totals", "postponed", "deferred", "shifted"},
		menu:   slices.Concat(faults, faults[:2], edits[:1], traffic), length: 6,
	}
)

func TestLivesWithTimers(t *testing.T) { runTheme(t, "timers", 1, 1) }

func TestLivesWithDelays(t *testing.T) {
	testrun.Slow(t)
	runTheme(t, "delays", 1, 1)
}

// tally keeps the sum and the count of the amounts of a key, and emits them only when a timer fires.
func tally(in *servicetest.Invocation) error {
	var total struct{ A, B int }
	if in.State != nil {
		if err := json.Unmarshal(in.State, &total); err != nil {
			return err
		}
	}
	if in.Timer != "" {
		in.Results = []servicetest.Result{{Value: in.State}}
		return nil
	}

	var order struct{ Amount int }
	err := json.Unmarshal(in.Value, &order)
	in.State = fmt.Appendf(nil, `{"a":%d,"b":%d}`, total.A+order.Amount, total.B+1)
	in.Timers["emit"] = new(in.Now + 2000)
	return err
}
