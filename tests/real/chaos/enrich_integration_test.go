//go:build integration

package chaos

import (
	"context"
	_ "embed"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

//go:embed enrich.sql
var enrichScript string

// enrichJob is a deployment of enrich.sql, with the input of shopJob.
type enrichJob struct {
	shopJob
	python *instance.Instance
}

// TestAFunctionAndALookupThroughOutages kills pods before and during an outage of a Python service,
// and one of PostgreSQL. Each order must have exactly one result.
func TestAFunctionAndALookupThroughOutages(t *testing.T) {
	testrun.OnlyLong(t, "TestOrderAndEventTimeSurviveOutagesAndCrashes")
	e := startEnrichJob(t)
	e.replace(e.with(jobstatus.RoleCoordinator))
	e.awaitResults()

	e.outage(jobstatus.RoleWorker, e.killPython, e.startPython)
	e.outage(jobstatus.RoleCoordinator, e.db.Crash, e.db.Recover)

	e.endInput()
	fees, revenue := e.enriched()
	e.awaitRows("fees", fees, func() []string { return e.committed("fees") })
	e.awaitRows("revenue", revenue, func() []string { return e.committed("revenue") })
	t.Logf("exactly once: %d fees, %d windows", len(fees), len(revenue))
}

func startEnrichJob(t *testing.T) *enrichJob {
	e := &enrichJob{shopJob: shopJob{db: postgrestest.Start(t), Service: ports.Free(t)}}
	e.deployment = &deployment{bed: idleBed(t, 1, func(p *pipeline) { p.Light = true })}
	for topic, count := range map[string]int{"orders": shopCount, "payments": shopCount, "fees": 1, "revenue": 1} {
		e.kafka.CreateExactTopic(e.Job+"-"+topic, count)
	}

	e.db.Query(fmt.Sprintf(`CREATE TABLE customers (id int PRIMARY KEY, rebate int);
		INSERT INTO customers SELECT id, 3 * id FROM generate_series(0, %d, 2) id`, shopCustomers))
	t.Setenv("SHOP_DATABASE", e.db.URL())
	_, port, err := net.SplitHostPort(e.Service)
	e.must(err)
	env := []string{"PYTHONPATH=" + testrun.File("sdk/python")}
	e.python = programs.Start(t, "the service", env, "python3", "-B", "enrich.py", port)

	var script strings.Builder
	e.must(template.Must(template.New("enrich").Parse(enrichScript)).Execute(&script, e))
	e.file = filepath.Join(e.Dir, "enrich.sql")
	e.must(os.WriteFile(e.file, []byte(script.String()), 0o600))

	e.ledger = e.followLedger()
	e.startOrders()
	e.add(3)
	e.awaitResults()
	return e
}

func (e *enrichJob) startPython() { e.must(e.python.Start()) }

func (e *enrichJob) killPython() { e.must(e.python.Kill()) }

// outage replaces a pod while a server is down. The job runs into the outage before and after that.
func (e *enrichJob) outage(victim jobstatus.Role, begin, end func()) {
	pod := e.with(victim)
	begin()
	e.wait(3 * time.Second)

	e.replace(pod)
	e.wait(10 * time.Second)
	end()
	e.awaitResults()
}

// awaitResults waits until there are as many fees as there are orders now.
func (e *enrichJob) awaitResults() {
	var orders int64
	for _, offsets := range e.kafka.Offsets(e.Job + "-orders") {
		orders += offsets.High
	}

	e.awaitCommit("a fault")
	e.kafka.Until("the fees of the backlog", func(context.Context) error {
		if fees := int64(len(e.committed("fees"))); fees < orders {
			return fmt.Errorf("%d orders have %d fees", orders, fees)
		}
		return nil
	})
}

func (e *enrichJob) committed(topic string) (rows []string) {
	for _, r := range e.kafka.ReadCommitted(e.Job + "-" + topic) {
		rows = append(rows, string(r.Value))
	}
	return rows
}

// enriched computes the rows of the sinks from the input.
func (e *enrichJob) enriched() (fees, revenue []string) {
	const row, perWindow = `{"id":%d,"fee":%d,"rebate":%s,"millis":%d}`, 10 * shopCount

	totals := map[int]int{}
	for id := range e.seconds * shopCount {
		rebate := "null"
		if customer := id % shopCustomers; customer%2 == 0 {
			rebate = strconv.Itoa(3 * customer)
		}
		fees = append(fees, fmt.Sprintf(row, id, feeOf(id), rebate, id/shopCount*1000))
		totals[id-id%perWindow] += feeOf(id)
	}
	for range shopCount { // the orders of endInput
		fees = append(fees, fmt.Sprintf(row, -1, 29, "null", (e.seconds+3600)*1000))
	}

	for first, total := range totals {
		revenue = append(revenue, fmt.Sprintf(`{"first_id":%d,"total":%d}`, first, total))
	}
	return fees, revenue
}
