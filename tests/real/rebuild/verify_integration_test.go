//go:build integration

package rebuild

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

// verifiedScript takes the arguments of script.
const verifiedScript = `SET 'pipeline.name' = '%[1]s'; SET 'table.exec.state.ttl' = '0';
SET 'weir.checkpoint.store' = 'file://%[3]s/checkpoints'; SET 'weir.state.dir' = '%[3]s/state';
SET 'weir.memory.limit' = '256MiB'; SET 'weir.http.listen' = 'off';
CREATE TABLE orders (c INT, a INT)
  WITH ('connector' = 'kafka', 'topic' = '%[1]s', 'format' = 'json', 'properties.bootstrap.servers' = '%[2]s');
CREATE TABLE totals (c INT PRIMARY KEY NOT ENFORCED, total INT) WITH ('connector' = 'jdbc', 'url' = '${DATABASE_URL}',
  'table-name' = 'totals', 'topic' = '%[1]s-totals');
INSERT INTO totals SELECT c, SUM(a) FROM orders WHERE a < %[5]d GROUP BY c;`

const (
	verifiedMiB = 256
	// quietKeys get no traffic, which would overwrite the planted differences.
	quietKeys = 10
)

type totalsDatabase interface {
	Query(statements string) []string
}

// KEYS sets the number of rows. The job gets 1,000 changes a second.
func TestVerifyFindsPlantedDifferencesUnderTraffic(t *testing.T) {
	t.Run("PostgreSQL", func(t *testing.T) {
		db := postgrestest.Start(t)
		verifyUnderTraffic(t, db, db.URL())
	})
	t.Run("MySQL", func(t *testing.T) {
		db := mysqltest.Start(t, mysqltest.MySQL)
		verifyUnderTraffic(t, db, "jdbc:"+db.URL())
	})
}

func verifyUnderTraffic(t *testing.T, db totalsDatabase, url string) {
	keys := int(testrun.Number(t, "KEYS", 20_000))
	c := newClusterWithoutDatabase(t, verifiedScript)
	db.Query("CREATE TABLE totals (c int PRIMARY KEY, total int)")
	t.Setenv("DATABASE_URL", url)
	orders := make([]kafkatest.Record, keys)
	for customer := range orders {
		orders[customer] = order(customer, 1)
	}
	for part := range slices.Chunk(orders, 50_000) {
		c.kafka.Produce(c.job, part...)
	}

	file := c.file(refund)
	programs.Start(t, "the job", nil, c.binary, "run", file)
	programs.Wait{Patience: 10 * time.Minute, Interval: time.Second}.Until(t, "all rows", func() error {
		if got := db.Query("SELECT count(*) FROM totals")[0]; got != fmt.Sprint(keys) {
			return fmt.Errorf("the table has %s rows", got)
		}
		return nil
	})
	db.Query("DELETE FROM totals WHERE c = 1; UPDATE totals SET total = 9 WHERE c = 2")
	db.Query("INSERT INTO totals VALUES (-3, 1)")
	stop := c.changeRows(keys)
	defer stop()

	c.wantVerified("topic 0/0/0, table 1/1/1", "verify", file)
	c.wantVerified("table 1/1/1", "verify", file, "--tables-only")
	c.measure(new(bytes.Buffer), "rebuild", file, "--tables-only", "--yes")
	c.wantVerified("table 0/1/0", "verify", file, "--tables-only")
}

// changeRows sends 1,000 orders a second for random customers, until stop is called.
func (c *cluster) changeRows(keys int) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var sending sync.WaitGroup
	began, sent := time.Now(), 0
	sending.Go(func() {
		random := rand.New(rand.NewPCG(1, 2))
		for tick := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-tick {
			var due []kafkatest.Record
			for ; sent < int(time.Since(began).Milliseconds()); sent++ {
				due = append(due, order(quietKeys+random.IntN(keys-quietKeys), 1))
			}
			c.kafka.Produce(c.job, due...)
		}
	})
	return func() {
		cancel()
		sending.Wait()
		c.t.Logf("%d changes in %.0f s", sent, time.Since(began).Seconds())
	}
}

// wantVerified checks the missing, extra and different rows of each output, and that all were compared.
func (c *cluster) wantVerified(want string, args ...string) {
	var out bytes.Buffer
	c.measure(&out, append(args, "--output=json", "--wait=2m")...)
	var report verification.Report
	c.must(json.Unmarshal(out.Bytes(), &report))

	var got []string
	for _, o := range report.Outputs {
		got = append(got, fmt.Sprintf("%s %d/%d/%d", o.Kind, o.Missing, o.Extra, o.Different))
		got = append(got, o.Unchecked...)
	}
	if strings.Join(got, ", ") != want {
		c.t.Errorf("got %s, want %s", &out, want)
	}
}

// measure runs a command, logs and returns its CPU time, and checks its peak memory.
func (c *cluster) measure(stdout *bytes.Buffer, args ...string) time.Duration {
	var progress bytes.Buffer
	cmd := exec.CommandContext(c.t.Context(), c.binary, args...)
	cmd.Stdout, cmd.Stderr = stdout, &progress
	c.must(cmd.Start())
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()

	peak := 0.0
	for tick := time.Tick(20 * time.Millisecond); ended != nil; {
		select {
		case <-tick:
			peak = max(peak, proc.PeakMB(cmd.Process.Pid))
		case <-ended: //nolint:errcheck // the caller checks the output
			ended = nil
		}
	}
	cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	c.t.Logf("%s %v: CPU %.1f s, peak memory %.0f MiB\n%s", args[0], args[2:], cpu.Seconds(), peak, &progress)
	if peak > verifiedMiB {
		c.t.Errorf("the command has exceeded memory.limit")
	}
	return cpu
}
