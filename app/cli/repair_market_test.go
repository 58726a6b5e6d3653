package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
)

// marketTables has a stream and a Debezium table, which drops the changes that it cannot apply.
const marketTables = `
CREATE TABLE buys (id INT, item INT, n INT, ts TIMESTAMP(3), p AS PROCTIME(), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'buys', 'format' = 'json');
CREATE TABLE items (id INT PRIMARY KEY NOT ENFORCED, price INT, body STRING)
  WITH ('connector' = 'kafka', 'topic' = 'items', 'format' = 'debezium-json', 'weir.on_error' = 'drop');
CREATE VIEW priced AS SELECT b.*, price FROM buys b JOIN items FOR SYSTEM_TIME AS OF b.p i ON b.item = i.id;
`

// The queries of a marketRig have the columns k and n. Each %s is a part that the tests edit.
const (
	prices    = "SELECT id, price FROM priced"
	sold      = "SELECT item, SUM(n) AS n FROM buys WHERE %s GROUP BY item"
	byPrice   = "SELECT price, COUNT(*) FROM items WHERE %s GROUP BY price"
	bodySizes = "SELECT id, CHAR_LENGTH(body) * %s FROM items"
	soldADay  = "SELECT CAST(DAYOFMONTH(window_start) AS INT), SUM(n * %s) AS n FROM TUMBLE(%s, ts, INTERVAL '1' DAY) " +
		"GROUP BY window_start, window_end"
	allBuys, smallBuys = "n > 0", "n < 100"
)

// marketRig is a job with up to three queries, whose topics are a, b and c.
type marketRig struct {
	*repairRig
	// tables, unless it is empty, replaces marketTables.
	tables string
	// input is the topic of the stream. sent counts the records of each topic.
	input string
	sent  map[string]int64
	// running is the file of the job, which has been started after deployed.
	running  string
	deployed time.Time
}

func newMarketRig(t *testing.T) *marketRig {
	t.Parallel()
	r := &marketRig{repairRig: newFakeRepairRig(t, 1), input: "buys", sent: map[string]int64{}}
	r.kafka.CreateExactTopic("items", 1, "cleanup.policy=compact")
	for _, topic := range []string{"buys", "buys2", "a", "b", "c"} {
		r.kafka.CreateExactTopic(topic, 1, "retention.ms=-1")
	}
	return r
}

func (r *marketRig) with(queries ...string) string {
	text := fmt.Sprintf("SET 'weir.kafka.brokers' = '%s';", r.kafka.Brokers()[0])
	text += cmp.Or(r.tables, marketTables)
	for i, query := range queries {
		text += fmt.Sprintf("CREATE TABLE %[1]c (k INT PRIMARY KEY NOT ENFORCED, n BIGINT) WITH ('topic' = '%[1]c', "+
			"'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json');\nINSERT INTO %[1]c %s;\n",
			'a'+i, query)
	}
	return r.script(text)
}

func (r *marketRig) send(topic string, key []byte, value string) {
	r.kafka.Produce(topic, kafkatest.Record{Key: key, Value: []byte(value)})
	r.sent[topic]++
}

// buy sends a purchase on a day of March 2024. The IDs count from 1.
func (r *marketRig) buy(day, item, n int) {
	r.produced++
	r.send(r.input, nil, fmt.Sprintf(`{"id":%d,"item":%d,"n":%d,"ts":"2024-03-%02d 12:00:00"}`, r.produced, item, n, day))
}

func (r *marketRig) setItem(id, price int, body string) {
	r.send("items", fmt.Appendf(nil, `{"id":%d}`, id),
		fmt.Sprintf(`{"op":"u","before":null,"after":{"id":%d,"price":%d,"body":%q}}`, id, price, body))
}

// settle waits for a checkpoint of the running file that has the results of all input.
func (r *marketRig) settle() {
	r.t.Helper()
	r.awaitCommit(r.running, func(m *checkpoint.Manifest) bool {
		lags := func(p record.Position) bool { return p.Offset < r.sent[p.Topic] }
		isSettled := m.Created.After(r.deployed) && m.LastSettled().Checkpoint == m.Checkpoint
		return isSettled && !slices.ContainsFunc(m.Positions, lags)
	})
}

func (r *marketRig) deploy(file string) {
	r.t.Helper()
	r.crash()
	r.running, r.deployed = file, time.Now()
	r.run(file)
	r.settle()
}

// repair runs weir rebuild or weir rollback, and kills the job in each phase.
func (r *marketRig) repair(command, file string, flags ...string) {
	r.t.Helper()
	r.settle()
	finish := r.roll(append([]string{command, file, "--yes"}, flags...)...)
	r.runWithKills(file)
	finish()
	r.running = file
	r.settle()
}

func (r *marketRig) refuses(args []string, texts ...string) {
	r.t.Helper()
	r.settle()
	r.says("v1", append(args, "--yes", "--timeout=1ms"), exitDecide, texts...)
}

func (r *marketRig) trim(topic string, offset int64) {
	r.t.Helper()
	r.settle()
	r.deleteRecords(topic, 0, offset)
}

// savepoints returns the automatic ones, oldest first.
func (r *marketRig) savepoints() []string {
	listed := r.says("v1", []string{"savepoint", "list", r.running}, exitFine)
	names := regexp.MustCompile(`before-change-\d+-\w+`).FindAllString(string(listed), -1)
	slices.Sort(names)
	return slices.Compact(names)
}

// want waits for rows such as "1=10 2=20" in the topics a, b and c.
func (r *marketRig) want(rows ...string) {
	r.t.Helper()
	r.settle()
	r.kafka.Until(fmt.Sprintf("the rows %q", rows), func(context.Context) error {
		for i, want := range rows {
			if got := r.rowsOf(string(rune('a' + i))); got != want {
				return fmt.Errorf("topic %c has %s", 'a'+i, got)
			}
		}
		return nil
	})
}

func (r *marketRig) rowsOf(topic string) string {
	var rows []string
	for _, value := range compacted(r.kafka.ReadCommitted(topic)) {
		var row struct{ K, N int }
		if err := json.Unmarshal([]byte(value), &row); err != nil {
			r.t.Fatal(err)
		}
		rows = append(rows, fmt.Sprint(row.K, "=", row.N))
	}
	slices.Sort(rows)
	return strings.Join(rows, " ")
}

// sellAtTwoPrices leaves three purchases, of which the file bad has seen two.
func (r *marketRig) sellAtTwoPrices(good, bad string) {
	r.setItem(1, 10, "")
	r.buy(1, 1, 1)
	r.deploy(good)
	r.deploy(bad)
	r.buy(2, 1, 100)
	r.settle()
	r.setItem(1, 99, "")
	r.settle()
	r.buy(3, 1, 2)
	r.want("1=10 2=10 3=99", "1=3")
}
