package settled

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const declarations = `SET 'pipeline.name' = 'job'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (id INT PRIMARY KEY, currency INT, amount INT CLOCK) WITH (UPSERTS, 'topic' = 'orders' POLICY);
CREATE TABLE rates (id INT PRIMARY KEY, currency INT, rate INT, note STRING CLOCK)
  WITH (UPSERTS, 'topic' = 'rates' POLICY);
CREATE TABLE totals (id INT PRIMARY KEY, total BIGINT) WITH (UPSERTS, 'topic' = 'totals');
`

// The replacements of a script.
const (
	deadLetters = ", 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead'"
	eventTime   = ", ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts"
)

// A join pauses after 1 MiB of results, so the note of a rate divides its orders into four parts.
const orders, noteBytes = 50, 64 << 10

// The fan-out to manyOrders outlasts the way of a barrier through all chains.
const manyOrders = 300

// never makes barriers pass between two parts of a fan-out.
const never = -time.Second

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func compile(t *testing.T, statements string, replacements ...string) *topology.Graph {
	t.Helper()
	script := strings.NewReplacer(append(replacements,
		"UPSERTS", "'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'",
		"POLICY", "", "CLOCK", "",
	)...).Replace(declarations + statements)
	c, err := config.ParseWith("job.sql", []byte(script), nil)
	must(t, err)
	return c.Graph
}

type job struct {
	*offline.Job
	t *testing.T
}

func start(t *testing.T, o offline.Options) job {
	o.Start, o.Groups = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), 12
	o.Partitions = topology.Partitions{"totals": 3}
	started, err := offline.Start(o)
	must(t, err)
	t.Cleanup(started.Close)
	return job{started, t}
}

// randomOptions covers the three kinds of alignment with three consecutive seeds.
func randomOptions(g *topology.Graph, seed uint64) offline.Options {
	random := rand.New(rand.NewPCG(seed, 1))
	return offline.Options{
		Graph: g, Random: random, Subtasks: 1 + random.IntN(4), Unaligned: seed%3 == 1, Expires: seed%3 == 2,
		SettleTimeout: [...]time.Duration{never, time.Hour}[seed%2],
	}
}

// send appends a row, or a tombstone for an empty text.
func (j job) send(topic string, id int, fields string) {
	j.SetClock(j.Now().Add(time.Millisecond))
	r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Timestamp: j.Now().UnixMilli()}
	if fields != "" {
		r.Value = fmt.Appendf(nil, `{"id":%d,%s}`, id, fields)
	}
	_, err := j.Append(topic, r)
	must(j.t, err)
}

func (j job) sendOrders(n int) {
	for id := range n {
		j.send("orders", id, `"currency":1,"amount":1`)
	}
}

func (j job) sendRate(rate int) {
	j.send("rates", 1, fmt.Sprintf(`"currency":1,"rate":%d,"note":%q`, rate, strings.Repeat("x", noteBytes)))
}

func (j job) commit() {
	j.t.Helper()
	must(j.t, j.Commit(j.t.Context()))
}

// disturb takes some checkpoints between random turns, with crashes that change the parallelism. It calls
// check after each checkpoint, and counts the crashes that restore in-flight data.
func (j job) disturb(check func()) (restored int) {
	j.t.Helper()
	o := j.Options()
	for range 4 {
		must(j.t, j.Step(j.t.Context(), o.Random.IntN(4*o.Subtasks)))
		must(j.t, j.Checkpoint(j.t.Context()))
		check()
		if o.Random.IntN(2) == 0 {
			continue
		}

		if j.HasInFlight() {
			restored++
		}
		o.Subtasks = 1 + o.Random.IntN(4)
		must(j.t, j.Restart(o))
	}
	return restored
}

// interrupt takes a checkpoint in the fan-out of a new rate.
func (j job) interrupt(rate int) {
	j.t.Helper()
	j.sendRate(rate)
	for range 100 {
		must(j.t, j.Checkpoint(j.t.Context()))
		if j.HasInFlight() {
			return
		}
	}
	j.t.Fatal("no checkpoint has held anything")
}

// deleted is the total of a tombstone.
const deleted = -1

// totals returns all committed results.
func (j job) totals() (all []int) {
	for _, r := range j.Output("totals") {
		row := struct{ Total int }{deleted}
		if r.Value != nil {
			must(j.t, json.Unmarshal(r.Value, &row))
		}
		all = append(all, row.Total)
	}
	return all
}

func (j job) lastTotal() int {
	all := append([]int{deleted}, j.totals()...)
	return all[len(all)-1]
}

func (j job) notices(cause notice.Cause) (count int64) {
	for subtask := range j.Options().Subtasks {
		for _, r := range j.Stats(subtask).Notices.Read() {
			if r.Cause == cause {
				count += r.Count
			}
		}
	}
	return count
}
