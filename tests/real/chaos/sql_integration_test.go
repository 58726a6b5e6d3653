//go:build integration

package chaos

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
)

const paidScript = `
SET 'pipeline.name' = 'JOB'; SET 'parallelism.default' = '1'; SET 'execution.checkpointing.interval' = '200 ms';
SET 'table.exec.source.idle-timeout' = '0'; SET 'weir.restart.min_pause' = '100ms'; SET 'weir.restart.max_pause' = '1s';
CREATE TABLE orders (id INT, shop INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'JOB-orders', 'format' = 'json');
CREATE TABLE payments (id INT, cents INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'JOB-payments', 'format' = 'json');
CREATE TABLE revenue (shop INT, start BIGINT, total BIGINT) WITH ('connector' = 'kafka', 'topic' = 'JOB-revenue', 'format' = 'json');
CREATE VIEW paid AS SELECT o.id, shop, cents, p.ts FROM orders o
  JOIN payments p ON p.id = o.id AND p.ts BETWEEN o.ts AND o.ts + INTERVAL '2' MINUTE;
INSERT INTO revenue SELECT shop, MINUTE(window_start), SUM(cents) AS total
  FROM TUMBLE(paid, ts, INTERVAL '2' MINUTE) GROUP BY shop, window_start, window_end;`

const largeView = `
CREATE TABLE audit (id INT) WITH ('connector' = 'kafka', 'topic' = 'JOB-audit', 'format' = 'json');
CREATE VIEW large AS SELECT id FROM paid WHERE cents >= 150;
INSERT INTO audit SELECT id FROM large;`

// Minute m has the orders from m*ordersPerMinute on. Each is paid in the next minute, with as many
// cents as its ID. The shop of an order is also its partition.
const ordersPerMinute, tillShops = 30, 3

// till is a job of paidScript.
type till struct{ *scenario }

// TestASQLJobIsUpgradedBetweenKills restarts three instances with a further aggregate and a
// further view. At that time the join has unpaid orders, and the window of minute 4 is open.
func TestASQLJobIsUpgradedBetweenKills(t *testing.T) {
	t.Parallel()
	s := startTill(t, paidScript)
	s.feed(0, 1, 2)
	s.await("revenue", revenueRows(0, false))
	s.feed(3)
	programs.Restart(t, s.instances[0])
	s.feed(4)
	before := slices.Concat(revenueRows(0, false), revenueRows(2, false))
	s.await("revenue", before)

	addsMost := strings.NewReplacer("total BIGINT", "total BIGINT, most INT", "AS total", "AS total, MAX(cents) AS most")
	file := s.write(addsMost.Replace(paidScript) + largeView)
	plan := exec.Command(buildWeir(t), "plan", file, "--against", "checkpoint", "--brokers", s.kafka.Brokers()[0])
	plan.Env = append(os.Environ(), "WEIR__CHECKPOINT__STORE=file://"+s.store())
	consent := offeredConsent(t, plan)
	for _, in := range s.instances {
		in.SetFlags(consent)
		programs.Restart(t, in)
	}
	s.feed(5, 6)
	s.await("revenue", slices.Concat(before, revenueRows(4, true)))
	s.feed(7)
	programs.Restart(t, s.instances[1])
	s.feed(8)
	s.await("revenue", slices.Concat(before, revenueRows(4, true), revenueRows(6, true)))
	var large []string
	for id := 150; id < 8*ordersPerMinute; id++ {
		large = append(large, fmt.Sprintf(`{"id":%d}`, id))
	}
	s.await("audit", large)
}

// The script has two graphs, and each instance must run the one that the coordinator has chosen.
func TestAClusterAgreesOnTheOrderOfCommaJoins(t *testing.T) {
	t.Parallel()
	tables, _, _ := strings.Cut(paidScript, "CREATE TABLE revenue")
	script := tables + `SET 'table.exec.state.ttl' = '0';
CREATE TABLE audit (id INT) WITH ('connector' = 'kafka', 'topic' = 'JOB-audit', 'format' = 'json',
  'key.format' = 'json', 'key.fields' = 'id');
INSERT INTO audit SELECT a.id FROM orders a, orders b, payments p WHERE a.id = p.id AND b.id = p.cents;`
	s := startTill(t, script)
	s.feed(0)

	var paid []string
	for minute, in := range s.instances {
		s.feed(minute + 1)
		for range ordersPerMinute {
			paid = append(paid, fmt.Sprintf(`{"id":%d}`, len(paid)))
		}
		s.await("audit", paid)
		programs.Restart(t, in)
	}
}

// revenueRows returns the results of the window that starts at a minute.
func revenueRows(start int, upgraded bool) (rows []string) {
	for shop := range tillShops {
		total, most := 0, ""
		for id := max(start-1, 0)*ordersPerMinute + shop; id < (start+1)*ordersPerMinute; id += tillShops {
			total += id
			if upgraded {
				most = fmt.Sprint(`,"most":`, id)
			}
		}
		rows = append(rows, fmt.Sprintf(`{"shop":%d,"start":%d,"total":%d%s}`, shop, start, total, most))
	}
	return rows
}

func startTill(t *testing.T, script string) till {
	s := till{newScenario(t, "till", 0)}
	s.patience = kafkatest.Patience
	s.createTopics(tillShops, "orders", "payments", "revenue", "audit")
	s.start(3, []string{"WEIR__CHECKPOINT__STORE=file://" + s.store()}, s.write(script), "--brokers", s.kafka.Brokers()[0])
	return s
}

// write replaces the script in one step, because an instance may be reading it.
func (s till) write(script string) (file string) {
	file = filepath.Join(s.dir, "job.sql")
	s.must(os.WriteFile(file+".new", []byte(strings.ReplaceAll(script, "JOB", s.name)), 0o600))
	s.must(os.Rename(file+".new", file))
	return file
}

func (s till) feed(minutes ...int) {
	var orders, payments []kafkatest.Record
	for _, minute := range minutes {
		for i := range ordersPerMinute {
			id, at := minute*ordersPerMinute+i, minute*60_000+i*1000
			r := kafkatest.Record{Partition: int32(id % tillShops), Time: time.Now()}
			r.Value = fmt.Appendf(nil, `{"id":%d,"shop":%d,"ts":%d}`, id, id%tillShops, at)
			orders = append(orders, r)
			r.Value = fmt.Appendf(nil, `{"id":%d,"cents":%[1]d,"ts":%d}`, id-ordersPerMinute, at)
			payments = append(payments, r)
		}
	}
	s.produce("orders", orders...)
	s.produce("payments", payments...)
}

// await waits until a topic has as many rows as want, and compares them.
func (s till) await(topic string, want []string) {
	s.t.Helper()
	var got []string
	s.until("the rows of "+topic, func() error {
		got = nil
		for _, r := range s.committed(topic) {
			got = append(got, string(r.Value))
		}
		if len(got) < len(want) {
			return fmt.Errorf("it has %d of %d rows", len(got), len(want))
		}
		return nil
	})
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("%s has\n%s\nwant\n%s", topic, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
