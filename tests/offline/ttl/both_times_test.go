package ttl

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/untidy"
	"github.com/weirstream/weir/topology"
)

// countingQueries all give, in n, the number of sales that a shop has had since its state began.
var countingQueries = map[string]untidy.Query{
	"group":    untidy.Count,
	"distinct": "INSERT INTO by_key SELECT k, MAX(id), COUNT(DISTINCT id) FROM lefts GROUP BY k",
	"two groups": "INSERT INTO by_key SELECT k, MAX(id), SUM(n) " +
		"FROM (SELECT k, MAX(id) id, COUNT(*) n FROM lefts GROUP BY k, id % 2) GROUP BY k",
	"top": "INSERT INTO by_key SELECT k, MAX(id), COUNT(*) " +
		"FROM (SELECT * FROM lefts QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY id) <= 99) GROUP BY k",
	"over": "INSERT INTO by_key SELECT k, id, COUNT(*) OVER (PARTITION BY k ORDER BY pt) FROM lefts",
}

// The clocks go forward by an hour, which is the TTL, at leapMinute.
const leapMinute, lastMinute, saleMinutes = 100, 400, 5

// summerSales has a shop that sells all the time, one that sells every 25 minutes, and one that pauses
// for four hours, around the leap. Only that one starts again.
func summerSales(zone int) (sales []untidy.Record, want map[int]int) {
	want = map[int]int{}
	for minute := 0; minute <= lastMinute; minute += saleMinutes {
		column := minute + zone
		if minute >= leapMinute {
			column += 60
		}
		for shop, sells := range []bool{true, minute%25 == 15, minute < 20 || minute > lastMinute-20} {
			if sells {
				sales = append(sales, untidy.Record{ID: len(sales), Key: shop, Column: column, Timestamp: minute})
			}
			if sells && (shop < 2 || minute > leapMinute) {
				want[shop]++
			}
		}
	}
	return sales, want
}

func TestSummerTimeRestartsOnlyTheGroupsThatHavePaused(t *testing.T) {
	for name, query := range countingQueries {
		graph := compile(t, query.Script())
		for _, zone := range []int{-5 * 60, 0, 2 * 60} {
			for _, way := range []string{"live", "restarts", "backlog"} {
				t.Run(fmt.Sprint(name, " ", zone, " ", way), func(t *testing.T) {
					if name != "group" {
						testrun.Slow(t)
					}
					sales, want := summerSales(zone)
					if got := sell(t, graph, sales, way); !maps.Equal(got, want) {
						t.Errorf("the shops have %v sales, want %v", got, want)
					}
				})
			}
		}
	}
}

func TestABulkLoadRestartsNoGroup(t *testing.T) {
	for name, query := range countingQueries {
		var sales []untidy.Record
		for id := range 5 {
			sales = append(sales, untidy.Record{ID: id, Column: (id - 5) * 3 * untidy.TTL})
		}
		if got := sell(t, compile(t, query.Script()), sales, "live"); got[0] != len(sales) {
			t.Errorf("%s counts %d of %d sales", name, got[0], len(sales))
		}
	}
}

// sell sends each sale at its Kafka timestamp, and returns the last result of each shop. With
// "restarts", the job restarts after each sale around the leap. With "backlog", it reads nothing before
// the last sale.
func sell(t *testing.T, graph *topology.Graph, sales []untidy.Record, way string) map[int]int {
	job, err := offline.Start(offline.Options{
		Graph: graph, Start: start, Partitions: topology.Partitions{untidy.Left: 1}, Groups: 4, Subtasks: 2,
		Random: rand.New(rand.NewPCG(1, 2)),
	})
	must(t, err)

	for _, sale := range sales {
		at := untidy.At(start, sale.Timestamp)
		if at.After(job.Now()) {
			job.SetClock(at)
		}
		if way != "backlog" { // otherwise the job takes the jump for a pause
			must(t, job.Settle(t.Context()))
		}
		key, value := sale.Encode(start)
		_, err := job.Append(untidy.Left, record.Record{Key: key, Value: value, Timestamp: at.UnixMilli()})
		must(t, err)
		if way == "backlog" {
			continue
		}

		work(t, job)
		if since := sale.Timestamp - leapMinute; way == "restarts" && since >= -10 && since <= 20 {
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(job.Options()))
		}
	}
	work(t, job)
	work(t, job)
	must(t, job.Commit(t.Context()))

	got := map[int]int{}
	for _, result := range job.Output(untidy.Result) {
		var row untidy.Row
		if result.Value != nil {
			must(t, json.Unmarshal(result.Value, &row))
			got[row.Key] = row.N
		}
	}
	return got
}

// work runs the job for long enough that its partition counts as quiet.
func work(t *testing.T, job *offline.Job) {
	for range 3 {
		must(t, job.Settle(t.Context()))
		job.Wait(15 * time.Second)
	}
}
