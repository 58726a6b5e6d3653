package advice

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/tests/virtual/process"
)

const (
	tables = `SET 'pipeline.name' = 'shop';
SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (customer STRING, amount INT) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE totals (customer STRING PRIMARY KEY NOT ENFORCED, total BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'totals', 'key.format' = 'raw', 'value.format' = 'json');
`
	query = "INSERT INTO totals SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer;"

	runJob = "weir run job.sql"
	// statusDecide is the exit status with which a command asks for a decision.
	statusDecide = 3
	// patience is the virtual time within which a trouble must show, and advice must work.
	patience = 3 * time.Minute
)

// user has a broker, and a directory with job.sql. That script sums the orders of each customer.
type user struct {
	t     *testing.T
	dir   string
	kafka *kafkatest.FakeCluster
	// settings has the keys after weir. in the SET statements of the file, and sql the rest of it.
	settings map[string]string
	sql      string
	// job is nil after a stop.
	job *process.Process
	// totals are the rows that the topic totals should have.
	totals map[string]int
}

func asUser(t *testing.T, test func(*user)) {
	virtual.Test(t, func(t *testing.T) {
		u := &user{t: t, dir: t.TempDir(), sql: tables + query, totals: map[string]int{}}
		t.Chdir(u.dir)
		u.settings = map[string]string{
			"checkpoint.store": "file://" + filepath.Join(u.dir, "checkpoints"),
			"state.dir":        filepath.Join(u.dir, "state"),
			"http.listen":      ports.Free(t),
		}
		u.connect(kafkatest.Fake(t, kfake.NumBrokers(1)))
		test(u)
	})
}

// connect creates the topics in a cluster, and puts its address into the script.
func (u *user) connect(kafka *kafkatest.FakeCluster) {
	u.kafka = kafka
	kafka.CreateExactTopic("orders", 1)
	kafka.CreateExactTopic("totals", 1, "cleanup.policy=compact", "min.compaction.lag.ms=259200000")
	u.set("kafka.brokers", kafka.Brokers()[0])
}

func (u *user) set(key, value string) {
	u.settings[key] = value
	u.save("job.sql")
}

// edit replaces a part of the script.
func (u *user) edit(part, with string) {
	u.t.Helper()
	if !strings.Contains(u.sql, part) {
		u.t.Fatalf("the script has no %q:\n%s", part, u.sql)
	}
	u.sql = strings.Replace(u.sql, part, with, 1)
	u.save("job.sql")
}

// addOptions gives the table orders further options.
func (u *user) addOptions(options string) {
	u.edit("'topic' = 'orders'", "'topic' = 'orders', "+options)
}

func (u *user) save(file string) {
	var script string
	for key, value := range u.settings {
		script += fmt.Sprintf("SET 'weir.%s' = '%s';\n", key, value)
	}
	u.write(file, script+u.sql)
}

func (u *user) write(file, content string) { must(u.t, os.WriteFile(file, []byte(content), 0o600)) }

// send writes a value to the topic orders.
func (u *user) send(value string) { u.kafka.Produce("orders", kafkatest.Record{Value: []byte(value)}) }

// order sends an order that should count.
func (u *user) order(customer string, amount int) {
	u.send(fmt.Sprintf(`{"customer":%q,"amount":%d}`, customer, amount))
	u.totals[customer] += amount
}

// begin starts the job, and waits until it has counted the first orders.
func (u *user) begin() {
	u.t.Helper()
	u.order("ann", 10)
	u.order("bob", 20)
	u.job = u.start(runJob)
	u.awaitTotals()
}

// start starts a command line, whose words have no spaces.
func (u *user) start(line string) *process.Process {
	log := io.Discard
	if os.Getenv("LOG") != "" {
		log = u.t.Output()
	}
	fmt.Fprintln(log, "$", line)
	return process.Start(u.t, log, strings.Fields(strings.ReplaceAll(line, "'", ""))[1:]...)
}

// ends waits for an exit status, and returns the output.
func (u *user) ends(p *process.Process, want int) text {
	u.t.Helper()
	if status := p.Wait(); status != want {
		u.t.Fatalf("the exit status is %d, want %d:\n%s%s", status, want, p.Stdout.Tail(), p.Stderr.Tail())
	}
	return text{u.t, p.Stdout.String() + p.Stderr.String()}
}

// run runs a command that must succeed.
func (u *user) run(line string) text {
	u.t.Helper()
	return u.ends(u.start(line), 0)
}

// refused runs a command that must ask for a decision.
func (u *user) refused(line string) text {
	u.t.Helper()
	return u.ends(u.start(line), statusDecide)
}

// stop allows the exit status 4, which the runbook counts as a success.
func (u *user) stop() {
	u.t.Helper()
	if u.job.Stop() != 4 {
		u.ends(u.job, 0)
	}
	u.job = nil
}

func (u *user) restart() {
	u.t.Helper()
	if u.job != nil {
		u.stop()
	}
	u.job = u.start(runJob)
}

// repair runs weir rebuild or weir rollback, and restarts the job if the command asks for that.
func (u *user) repair(line string) {
	u.t.Helper()
	command := u.start(line + " --yes")
	asks := func() bool { return strings.Contains(command.Stdout.String(), "Start the roll") }
	u.await(func() error {
		if !command.Ended() && !asks() {
			return errors.New("the command makes no progress:\n" + command.Stderr.Tail())
		}
		return nil
	})
	if asks() {
		u.restart()
	}
	u.ends(command, 0)
}

// await polls a condition, while the job must keep running.
func (u *user) await(check func() error) {
	u.t.Helper()
	err := rig.Poll{Within: patience, Every: time.Second}.Until(func() error {
		if u.job != nil && u.job.Ended() {
			u.t.Fatalf("the job has exited with status %d:\n%s", u.job.Wait(), u.job.Stderr.Tail())
		}
		return check()
	})
	if err != nil && u.job != nil {
		u.t.Logf("the job has logged:\n%s", u.job.Stderr.Tail())
	}
	must(u.t, err)
}

// awaitOutput repeats a command until its output has a phrase.
func (u *user) awaitOutput(line, phrase string) (output text) {
	u.t.Helper()
	u.await(func() error {
		command := u.start(line)
		command.Wait()
		output = text{u.t, strings.Join(strings.Fields(command.Stdout.String()), " ")}
		if !strings.Contains(output.words, phrase) {
			return fmt.Errorf("%s does not say %q:\n%s%s", line, phrase, &command.Stdout, &command.Stderr)
		}
		return nil
	})
	return output
}

func (u *user) awaitStatus(phrase string) text {
	u.t.Helper()
	return u.awaitOutput("weir status job.sql", phrase)
}

// awaitOwnCommit waits for the first checkpoint since the job's start. An edit takes effect with it,
// so a rebuild that was planned earlier refuses to go on.
func (u *user) awaitOwnCommit() {
	u.t.Helper()
	u.await(func() error {
		var s jobstatus.Status
		err := json.Unmarshal([]byte(u.awaitOutput("weir status job.sql --output json", "{").words), &s)
		if c := s.Checkpoints.Committed; err == nil && (c == nil || c.Restored) {
			return errors.New("the job has not committed since its start")
		}
		return err
	})
}

// rows returns the committed content of an upsert topic.
func (u *user) rows(topic string) map[string]int {
	rows := map[string]int{}
	for _, r := range u.kafka.ReadCommitted(topic) {
		delete(rows, string(r.Key))
		if r.Value != nil {
			var row struct{ Total int }
			must(u.t, json.Unmarshal(r.Value, &row))
			rows[string(r.Key)] = row.Total
		}
	}
	return rows
}

func (u *user) awaitRows(topic string, want map[string]int) {
	u.t.Helper()
	u.await(func() error {
		if got := u.rows(topic); !maps.Equal(got, want) {
			return fmt.Errorf("%s has the rows %v, want %v", topic, got, want)
		}
		return nil
	})
}

func (u *user) awaitTotals() {
	u.t.Helper()
	u.awaitRows("totals", u.totals)
}

// finish checks the rows, and checks them again after a further order, which shows the state.
func (u *user) finish() {
	u.t.Helper()
	u.awaitTotals()
	u.order("bob", 1000)
	u.awaitTotals()
}

// finishHealthy is finish for advice that also ends the finding.
func (u *user) finishHealthy() {
	u.t.Helper()
	u.finish()
	u.awaitStatus("is healthy")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
