package life

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

// In these lives, three producers make a sale, a receipt and a price in each second, called a tick.
// Each producer pauses for random times, and then sends what it has missed. Each also leaves one of
// its partitions without records for random times. The reference has the rows of a replay, which
// depend only on the ticks.

const sales, receipts, prices = "sales", "receipts", "prices"

const (
	marketTables = `SET 'table.exec.state.ttl' = '0';
SET 'weir.kafka.read_ahead' = '64KiB';
CREATE TABLE sales (id INT, item INT, @time) WITH (@stream, 'topic' = 'sales');
CREATE TABLE receipts (id INT, @time) WITH (@stream, 'topic' = 'receipts');
CREATE TABLE prices (item INT PRIMARY KEY NOT ENFORCED, price INT, @time)
  WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = 'prices');
CREATE VIEW events AS SELECT id, 1 AS kind, ts FROM sales UNION ALL SELECT id, 2, ts FROM receipts;
`
	marketTime   = "ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND"
	marketStream = "'connector' = 'kafka', 'format' = 'json', 'weir.on_late' = 'fail'"
	// windowTicks is the size of the windows.
	windowTicks = 5
	// resultDelay is the number of ticks within which a result must come if all its input is in Kafka. It
	// covers two idle periods for a quiet partition, a window, and a restart.
	resultDelay = 35
	// verdictDelay is the number of ticks without a record after which the verdict must name a table.
	verdictDelay = 18
)

// tick is what the producers make in one second.
type tick struct {
	// item is sold, and priced gets the number of the tick as its price.
	item, priced int
	// The receipt is made lead before the sale. Unless it pays, it is for no sale.
	lead time.Duration
	pays bool
}

// marketQuery is a statement with its reference. Its output has the columns id and a.
type marketQuery struct {
	sql    string
	inputs []string
	// expect returns the column a for the id n, or false if there is no such row.
	expect func(ticks []tick, n int) (int, bool)
	// waits is true if the query needs the event times of several tables.
	waits bool
}

var marketQueries = map[string]marketQuery{
	"billed": {
		sql:    "SELECT id, price FROM sales s JOIN prices FOR SYSTEM_TIME AS OF s.ts p ON s.item = p.item",
		inputs: []string{sales, prices}, waits: true,
		expect: func(ticks []tick, n int) (int, bool) {
			for n, item := n, ticks[n].item; n >= 0; n-- {
				if ticks[n].priced == item {
					return n, true
				}
			}
			return -1, true
		},
	},
	"paid": {
		sql: "SELECT s.id, IF(r.id IS NULL, 0, 1) FROM sales s LEFT JOIN receipts r ON s.id = r.id " +
			"AND r.ts BETWEEN s.ts - INTERVAL '1' SECOND AND s.ts + INTERVAL '1' SECOND",
		inputs: []string{sales, receipts}, waits: true,
		expect: func(ticks []tick, n int) (int, bool) { return oneIf(ticks[n].pays), true },
	},
	"earliest": {
		sql: "SELECT id, kind FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts) AS n FROM events " +
			"WHERE id >= 0) WHERE n = 1",
		inputs: []string{sales, receipts}, waits: true,
		expect: func(ticks []tick, n int) (int, bool) {
			return 1 + oneIf(ticks[n].pays && ticks[n].lead > 0), true
		},
	},
	"all_events": {
		sql:    countWindows("events"),
		inputs: []string{sales, receipts}, waits: true,
		expect: func(_ []tick, n int) (int, bool) { return 2 * windowTicks, n%windowTicks == windowTicks-1 },
	},
	"all_sales": {
		sql:    countWindows(sales),
		inputs: []string{sales},
		expect: func(_ []tick, n int) (int, bool) { return windowTicks, n%windowTicks == windowTicks-1 },
	},
	"copied": {
		sql:    "SELECT id, item FROM sales",
		inputs: []string{sales},
		expect: func(ticks []tick, n int) (int, bool) { return ticks[n].item, true },
	},
	"matched": {
		sql:    "SELECT /*+ STATE_TTL('s' = '1d', 'r' = '1d') */ s.id, s.item FROM sales s JOIN receipts r ON s.id = r.id",
		inputs: []string{sales, receipts},
		expect: func(ticks []tick, n int) (int, bool) { return ticks[n].item, ticks[n].pays },
	},
}

func oneIf(b bool) int { return int(jobstatus.OneIf(b)) }

func countWindows(input string) string {
	return "SELECT MAX(id), CAST(COUNT(*) AS INT) FROM TUMBLE(" + input + ", ts, INTERVAL '5' SECOND) " +
		"GROUP BY window_start, window_end"
}

// producer writes one table.
type producer struct {
	unsent []*kgo.Record
	// sentAt has an element for each tick whose record is in Kafka: the tick at which it was sent.
	sentAt []int
	// It sends nothing before the tick pausedUntil, and only to partition 0 before narrowUntil.
	pausedUntil, narrowUntil int
}

// market is such a life.
type market struct {
	t         *testing.T
	random    *rand.Rand
	broker    *broker
	job       *deployment
	tables    string
	began     time.Time
	ticks     []tick
	producers map[string]*producer
	// startedAt is the tick of the last start.
	startedAt int
	// named counts the waits that the verdict has named.
	named int
}

func newMarket(t *testing.T, seed uint64) *market {
	m := &market{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), broker: newBroker(t), producers: map[string]*producer{},
		tables: strings.NewReplacer("@time", marketTime, "@stream", marketStream).Replace(marketTables),
		began:  time.Now().UTC().Truncate(windowTicks * time.Second).Add(2 * windowTicks * time.Second),
	}
	for _, table := range []string{sales, receipts, prices} {
		m.broker.CreateExactTopic(table, partitions)
		m.producers[table] = new(producer)
	}
	for name := range marketQueries {
		m.broker.createOutput(name, true)
	}
	for item := range partitions {
		m.send(marketRecord(prices, item, m.began.Add(-time.Minute), `"item":%d,"price":-1`, item))
	}

	m.job = newDeployment(t, m.broker.Brokers()[0], 1)
	m.job.parallelism = 1 + int(seed%2)
	m.start()
	return m
}

// marketRecord returns a record of the given partition, which is also the item in the key of a price.
func marketRecord(table string, partition int, at time.Time, fields string, values ...any) *kgo.Record {
	value := fmt.Sprintf(`{%s,"ts":%q}`, fmt.Sprintf(fields, values...), at.Format("2006-01-02 15:04:05.000"))
	return &kgo.Record{
		Topic: table, Partition: int32(partition), Key: fmt.Appendf(nil, `{"item":%d}`, partition), Value: []byte(value),
	}
}

func (m *market) send(records ...*kgo.Record) {
	must(m.t, m.broker.client.ProduceSync(m.t.Context(), records...).FirstErr())
}

// start kills the job if it runs, and starts it with the present script.
func (m *market) start() {
	text := m.job.settings + m.tables
	for _, name := range slices.Sorted(maps.Keys(marketQueries)) {
		text += fmt.Sprintf("CREATE TABLE %s (id INT, a INT) WITH ('connector' = 'kafka', 'topic' = '%[1]s', "+
			"'format' = 'json', 'key.format' = 'json', 'key.fields' = 'id');\nINSERT INTO %[1]s %s;\n",
			name, marketQueries[name].sql)
	}
	file := filepath.Join(m.t.TempDir(), "job.sql")
	must(m.t, os.WriteFile(file, []byte(text), 0o600))

	i := m.job.instances[0]
	if i.running != nil {
		m.job.kill(i)
	}
	args := []string{"run", file, "--state-dir", m.job.stateDir(i), fmt.Sprint("--parallelism=", m.job.parallelism)}
	i.running, m.startedAt = process.Start(m.t, m.job.log, append(args, i.flags...)...), len(m.ticks)
}

// disturb may begin a pause or a quiet partition in each producer, and may kill the job.
func (m *market) disturb() {
	now := len(m.ticks)
	for _, table := range []string{sales, receipts, prices} {
		p := m.producers[table]
		if now > p.pausedUntil && m.random.IntN(60) == 0 {
			p.pausedUntil = now + 1 + m.random.IntN(80)
		}
		if now > p.narrowUntil && m.random.IntN(30) == 0 {
			p.narrowUntil = now + 1 + m.random.IntN(80)
		}
	}
	if now > m.startedAt+2*resultDelay && m.random.IntN(40) == 0 {
		m.start()
	}
}

// advance lets one tick pass.
func (m *market) advance() {
	n := len(m.ticks)
	at := m.began.Add(time.Duration(n)*time.Second + 500*time.Millisecond)
	time.Sleep(time.Until(at.Add(400 * time.Millisecond)))

	partition := func(table string) int { return m.random.IntN(1 + oneIf(n >= m.producers[table].narrowUntil)) }
	k := tick{
		item: m.random.IntN(partitions), priced: partition(prices), pays: m.random.IntN(4) > 0,
		lead: time.Duration(m.random.IntN(2)*600-300) * time.Millisecond,
	}
	m.ticks = append(m.ticks, k)
	paid := -1
	if k.pays {
		paid = n
	}

	// A few seconds of sales exceed kafka.read_ahead.
	note := strings.Repeat("x", 12<<10)
	m.produce(marketRecord(sales, partition(sales), at, `"id":%d,"item":%d,"note":%q`, n, k.item, note))
	m.produce(marketRecord(receipts, partition(receipts), at.Add(-k.lead), `"id":%d`, paid))
	m.produce(marketRecord(prices, k.priced, at, `"item":%d,"price":%d`, k.priced, n))
}

// produce sends r and the records before it, unless their producer pauses.
func (m *market) produce(r *kgo.Record) {
	p, now := m.producers[r.Topic], len(m.ticks)-1
	p.unsent = append(p.unsent, r)
	if now >= p.pausedUntil {
		m.send(p.unsent...)
		p.sentAt = append(p.sentAt, slices.Repeat([]int{now}, len(p.unsent))...)
		p.unsent = nil
	}
}

// firstMissing checks all rows of a query, and returns the id of the first one that it has not written.
// That is the number of ticks if it has written all.
func (m *market) firstMissing(name string) int {
	q, written := marketQueries[name], map[int]bool{}
	for _, r := range m.broker.results(name, 0) {
		if want, exists := q.expect(m.ticks, r.key.id); !exists || r.row.a != want || written[r.key.id] {
			m.t.Fatalf("%s has written %d for %d; a replay writes %d (%t) once", name, r.row.a, r.key.id, want, exists)
		}
		written[r.key.id] = true
	}
	for n := range m.ticks {
		if _, exists := q.expect(m.ticks, n); exists && !written[n] {
			return n
		}
	}
	return len(m.ticks)
}

// check requires right rows, and a reason for each missing one: its input is recent or still with a
// producer. If a query waits for a table that is quiet, the verdict must name both.
func (m *market) check() {
	m.job.checkAlive()
	now := len(m.ticks)
	progress := func(a, b string) int { return len(m.producers[a].sentAt) - len(m.producers[b].sentAt) }
	for name, q := range marketQueries {
		missing := m.firstMissing(name)
		// The watermark passes a tick with the records of the third one after it.
		isOverdue := !slices.ContainsFunc(q.inputs, func(table string) bool {
			sentAt := m.producers[table].sentAt
			return len(sentAt) <= missing+3 || now-max(sentAt[missing+3], m.startedAt) < resultDelay
		})
		if isOverdue {
			m.t.Fatalf("at tick %d, %s has no row for %d, although its input is in Kafka", now, name, missing)
		}

		slowest := slices.MinFunc(q.inputs, progress)
		sentAt := append([]int{0}, m.producers[slowest].sentAt...)
		isQuiet := now-max(sentAt[len(sentAt)-1], m.startedAt) >= verdictDelay
		isBehind := slices.ContainsFunc(q.inputs, func(table string) bool {
			// After a pause, the job may read the other table only once a partition of that is idle.
			read, _ := slices.BinarySearch(m.producers[table].sentAt, now-verdictDelay)
			return progress(table, slowest) > verdictDelay && read > len(m.producers[slowest].sentAt)
		})
		if q.waits && missing < len(m.producers[sales].sentAt) && isQuiet && isBehind {
			m.expectWait(name, slowest)
		}
	}
}

// expectWait requires that the verdict names a query and the table that it waits for.
func (m *market) expectWait(query, table string) jobstatus.Finding {
	s, err := m.job.status(m.t.Context(), m.job.instances[0])
	must(m.t, err)
	sentence := regexp.MustCompile(`The table ` + table + ` [^.]*(\.\d+Z[^.]*)?\b` + query + `\b`)
	for _, f := range s.Verdict.Findings {
		if f.Kind == jobstatus.VerdictTableQuiet && sentence.MatchString(f.Text) && s.Verdict.Level == jobstatus.Degraded {
			m.named++
			return f
		}
	}
	m.t.Fatalf("at tick %d, %s waits for %s, but the verdict is %+v", len(m.ticks), query, table, s.Verdict)
	return jobstatus.Finding{}
}

// run lets ticks pass, and checks the job after each.
func (m *market) run(ticks int, before func()) {
	for range ticks {
		before()
		m.advance()
		m.check()
	}
}

func TestLivesWithPausedProducers(t *testing.T) {
	testrun.Slow(t)
	first, named := testrun.Number(t, "SEED", uint64(1)), 0
	for n := range testrun.Seeds(t, 4) {
		t.Run(fmt.Sprint("seed=", first+n), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				m := newMarket(t, first+n)
				m.run(200, m.disturb)
				for _, p := range m.producers {
					p.pausedUntil = 0
				}
				m.run(resultDelay+1, func() {})

				s, err := m.job.status(t.Context(), m.job.instances[0])
				if err != nil || s.Verdict.Kind != jobstatus.VerdictHealthy {
					t.Errorf("with all producers at work, the verdict is %+v (%v)", s.Verdict, err)
				}
				named += m.named
			})
		})
	}
	if named == 0 {
		t.Error("no result has waited for a quiet table")
	}
}

// The receipts and the prices have no record from the start on. The life then does what the verdict says.
func TestTheAdviceForAQuietTableEndsItsWait(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		m := newMarket(t, 1)
		m.producers[receipts].pausedUntil, m.producers[prices].pausedUntil = 1000, 1000
		m.run(resultDelay+10, func() {})
		m.expectWait("paid", receipts)

		advised := regexp.MustCompile(`without prices, give it ('[^']+' = '[^']+'); its records are then late`)
		option := advised.FindStringSubmatch(m.expectWait("billed", prices).Advice)
		if option == nil || len(m.broker.records("billed")) > 0 {
			t.Fatalf("the advice has the option %q, and %d sales are billed", option, len(m.broker.records("billed")))
		}
		m.tables = strings.Replace(m.tables, "'topic' = 'prices'", "'topic' = 'prices', "+option[1], 1)
		m.start()
		for range resultDelay {
			m.advance()
		}

		if n := len(m.broker.records("billed")); n < resultDelay+10 {
			t.Errorf("%d of %d sales are billed", n, len(m.ticks))
		}
		if f := m.expectWait("paid", receipts); strings.Contains(f.Text, prices) {
			t.Errorf("the verdict still says: %s", f.Text)
		}
	})
}
