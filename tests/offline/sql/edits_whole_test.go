package sql

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// All orders have an ID of their own and the amount 10, and each view passes all of them. So whatever
// an edit does, the archive must get each ID once, and a total must be ten times its count.
const shopViews = `
CREATE TABLE orders (id INT, shop INT, amount INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE archive (id INT, amount INT) WITH ('connector' = 'kafka', 'topic' = 'archive', 'format' = 'json');
CREATE TABLE firsts (id INT, shop INT, amount INT, ts TIMESTAMP(3))
  WITH ('connector' = 'kafka', 'topic' = 'firsts', 'format' = 'json');
CREATE TABLE sums (id INT, shop INT, amount INT, ts TIMESTAMP(3), so_far INT)
  WITH ('connector' = 'kafka', 'topic' = 'sums', 'format' = 'json');
CREATE TABLE res (k BIGINT PRIMARY KEY NOT ENFORCED, total BIGINT, n BIGINT) ` + upserts + `'res');
CREATE VIEW plain AS SELECT id, shop, amount, ts FROM orders WHERE id >= 0;
CREATE VIEW once AS SELECT id, shop, amount, ts FROM plain QUALIFY ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts) = 1;
CREATE VIEW running AS SELECT id, shop, amount, ts, SUM(amount) OVER (PARTITION BY shop ORDER BY ts) AS so_far
  FROM plain;
INSERT INTO firsts SELECT * FROM once;
INSERT INTO sums SELECT * FROM running;
`

var (
	shopInputs = []string{"plain", "once", "running"}
	shopTTLs   = []string{"0", "30 d", "60 d"}
	// shopTotals has each query for res without a count, and with one.
	shopTotals = [][2]string{
		{
			"SELECT shop, SUM(amount) AS total, CAST(NULL AS BIGINT) FROM $in GROUP BY shop",
			"SELECT shop, SUM(amount) AS total, COUNT(*) FROM $in GROUP BY shop",
		},
		{
			"SELECT 10 * MINUTE(window_start) + shop, SUM(amount) AS total, CAST(NULL AS BIGINT) " + shopMinutes,
			"SELECT 10 * MINUTE(window_start) + shop, SUM(amount) AS total, COUNT(*) " + shopMinutes,
		},
		{
			"SELECT shop, SUM(amount) OVER w AS total, CAST(NULL AS BIGINT) " + shopFrames,
			"SELECT shop, SUM(amount) OVER w AS total, COUNT(*) OVER w " + shopFrames,
		},
		{
			"SELECT shop, total, CAST(NULL AS BIGINT) FROM totals",
			"SELECT shop, total, n FROM totals JOIN (SELECT shop, COUNT(*) AS n FROM $in GROUP BY shop) USING (shop)",
		},
	}
)

const (
	shopMinutes = "FROM TUMBLE($in, ts, INTERVAL '1' MINUTE) GROUP BY shop, window_start, window_end"
	shopFrames  = "FROM $in WINDOW w AS (PARTITION BY shop ORDER BY ts)"
)

// shopJob describes a script by indexes into the lists above, and by the numbers in its expressions.
type shopJob struct {
	archived, summed, ttl, totals, counted int
	// skipped is the remainder of the IDs that the archive leaves out. fee is added to its amounts.
	skipped, fee int
}

func (j shopJob) script() string {
	text := fmt.Sprintf("SET 'pipeline.name' = 'shop'; SET 'table.exec.state.ttl' = '%s';", shopTTLs[j.ttl]) + shopViews +
		"CREATE VIEW totals AS SELECT shop, SUM(amount) AS total FROM $in GROUP BY shop;\n" +
		fmt.Sprintf("INSERT INTO archive SELECT id, amount + %d FROM %s WHERE MOD(id, 10) <> %d;\n",
			j.fee, shopInputs[j.archived], j.skipped) +
		"INSERT INTO res " + shopTotals[j.totals][j.counted]
	return strings.ReplaceAll(text, "$in", shopInputs[j.summed])
}

// shopEdits are the kinds of edits. One that is sound must start without a flag.
var shopEdits = []struct {
	name  string
	apply func(j *shopJob, random *rand.Rand)
	sound bool
}{
	{"filter", func(j *shopJob, _ *rand.Rand) { j.skipped++ }, true},
	{"formula", func(j *shopJob, _ *rand.Rand) { j.fee++ }, true},
	{"TTL", func(j *shopJob, _ *rand.Rand) { j.ttl = 1 + j.ttl%2 }, false},
	{"added count", func(j *shopJob, _ *rand.Rand) { j.counted = 1 }, false},
	{"moved sink", func(j *shopJob, r *rand.Rand) { j.archived = (j.archived + 1 + r.IntN(2)) % 3 }, false},
	{"moved total", func(j *shopJob, r *rand.Rand) { j.summed = (j.summed + 1 + r.IntN(2)) % 3 }, false},
}

// shopRun is a job over the orders, of which it has got the given number, one each second.
type shopRun struct {
	*bankJob
	orders, second int
}

func (r *shopRun) write(id int) {
	value := fmt.Appendf(nil, `{"id":%d,"shop":%d,"amount":10,"ts":%d}`, id, r.random.IntN(3), 1000*r.second)
	r.send("orders", record.Record{Timestamp: int64(1000 * r.second), Value: value})
}

func (r *shopRun) order(n int) {
	for range n {
		r.write(r.orders)
		r.orders++
		r.second++
	}
}

// drain moves the watermark past all orders and windows, with a record that no view passes.
func (r *shopRun) drain() {
	r.second += 120
	r.write(-1)
	r.commit()
}

// startShop runs a job up to the moment of an edit. That is after its input has drained, after a
// commit, or at a checkpoint that may have records in flight.
func startShop(t *testing.T, seed uint64, j shopJob) (r *shopRun, drained bool) {
	r = &shopRun{bankJob: newBank(t, seed)}
	o := r.options(j.script())
	o.Unaligned = true
	var err error
	r.Job, err = offline.Start(o)
	must(t, err)
	t.Cleanup(r.Close)

	r.order(10 + r.random.IntN(80))
	r.commit()
	switch r.random.IntN(3) {
	case 0:
		r.drain()
		return r, true
	case 1:
		r.drain()
		r.order(10)
		must(t, r.Step(t.Context(), r.random.IntN(6)))
		must(t, r.Checkpoint(t.Context()))
	}
	return r, false
}

// expectWholeResults ends the input, and checks that no order is lost or repeated, and that the
// columns of each row cover the same orders.
func (r *shopRun) expectWholeResults(before, now shopJob) {
	r.End()
	r.commit()

	var row struct{ ID, K, Total, N int }
	read := func(value []byte) {
		row.N = 0 // a null leaves the field as it is
		must(r.t, json.Unmarshal(value, &row))
	}
	times := map[int]int{}
	for _, written := range r.Output("archive") {
		read(written.Value)
		times[row.ID]++
	}
	for id := range r.orders {
		if filtered := id%10 == before.skipped || id%10 == now.skipped; times[id] > 1 || times[id] == 0 && !filtered {
			r.t.Errorf("the archive has order %d %d times", id, times[id])
		}
	}

	totals, all := map[int]int{}, 0
	for _, written := range r.Output("res") {
		if written.Value == nil {
			continue
		}
		read(written.Value)
		if row.N > 0 && row.Total != 10*row.N {
			r.t.Errorf("the columns of %s cover different periods", written.Value)
		}
		all += row.Total - totals[row.K]
		totals[row.K] = row.Total
	}
	if all != 10*r.orders {
		r.t.Errorf("the totals of %d orders add up to %d", r.orders, all)
	}
}

// With -v, the test prints the share of the edits that are refused without a flag.
func TestRandomEditsWithoutAFlagKeepEachRecordAndPeriod(t *testing.T) {
	t.Parallel()
	tried, refused := map[string]int{}, map[string]int{}
	for seed := range testrun.Seeds(t, 120) {
		random := rand.New(rand.NewPCG(seed, 1))
		before := shopJob{
			archived: random.IntN(3), summed: random.IntN(3), ttl: random.IntN(3), totals: random.IntN(len(shopTotals)),
		}
		edit := shopEdits[int(seed)%len(shopEdits)]
		if edit.name != "added count" {
			before.counted = random.IntN(2)
		}
		now := before
		edit.apply(&now, random)

		t.Run(fmt.Sprint(seed, " ", edit.name), func(t *testing.T) {
			r, drained := startShop(t, seed, before)
			o := r.options(now.script())
			o.Groups = r.Options().Groups
			tried[edit.name]++
			if err := r.Restart(o); err != nil {
				refused[edit.name]++
				if drained && (edit.sound || edit.name == "moved sink") {
					t.Errorf("the edit from %+v to %+v is sound: %v", before, now, err)
				}
				return
			}
			r.order(40)
			r.expectWholeResults(before, now)
		})
	}
	for _, edit := range shopEdits {
		t.Logf("%s: %d of %d edits need a flag", edit.name, refused[edit.name], tried[edit.name])
	}
}

func TestTheWallClockDrainsAStepForAMovedSink(t *testing.T) {
	before, now := shopJob{archived: 1}, shopJob{}
	r := &shopRun{bankJob: newBank(t, 1), second: 24 * 3600}
	r.start(before.script())
	r.order(20)
	r.commit()

	_, err := r.edit(now.script())
	if err == nil || !strings.Contains(err.Error(), "'weir.time.follow' = 'clock'") {
		t.Fatalf("the edit gives %v", err)
	}
	draining := strings.Replace(before.script(), "'orders'", "'orders', 'weir.time.follow' = 'clock'", 1)
	must(t, r.Restart(r.options(draining)))
	for range 10 {
		r.Wait(time.Minute)
		r.commit()
	}

	_, err = r.edit(now.script())
	must(t, err)
	r.second += 900
	r.order(20)
	r.expectWholeResults(before, now)
}
