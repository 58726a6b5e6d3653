//go:build integration

package chaos

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

// Each transfer also has a leg without money, on an account of its input partition. A read of the table
// thus tells which input it must reflect. Only the credit passes the function, which can be slow.
const balancesScript = copySettings + `
CREATE FUNCTION cleared(cents INT) RETURNS INT WITH ('url' = 'CLEARING');
CREATE TABLE transfers (payer INT, payee INT, cents INT, branch INT)
  WITH ('connector' = 'kafka', 'topic' = 'JOB-transfers', 'format' = 'json');
CREATE TABLE balances (account INT PRIMARY KEY NOT ENFORCED, cents BIGINT, legs BIGINT)
  WITH ('connector' = 'jdbc', 'url' = 'DATABASE', 'table-name' = 'balances');
CREATE TABLE total (id INT PRIMARY KEY NOT ENFORCED, cents BIGINT, legs BIGINT)
  WITH ('connector' = 'jdbc', 'url' = 'DATABASE', 'table-name' = 'total');
CREATE VIEW legs AS SELECT payer AS account, -cents AS cents FROM transfers
  UNION ALL SELECT payee, cleared(cents) FROM transfers UNION ALL SELECT branch, 0 FROM transfers;
INSERT INTO balances SELECT account, SUM(cents), COUNT(*) FROM legs GROUP BY account;
INSERT INTO total SELECT 1, SUM(cents), COUNT(*) FROM legs;`

const balanceTables = `CREATE TABLE balances (account int PRIMARY KEY, cents bigint, legs bigint);
CREATE TABLE total (id int PRIMARY KEY, cents bigint, legs bigint); CREATE TABLE seen (cents bigint, legs bigint)`

// The accounts from bankAccounts on are those of the input partitions.
const bankAccounts, bankPartitions = 40, 3

type transfer struct{ payer, payee, cents int }

// bank is a job of three instances that keeps balances in a database.
type bank struct {
	till
	db   databaseServer
	slow atomic.Bool
	// sent has the transfers of each input partition, and seen has each input that a read has reflected.
	sent [bankPartitions][]transfer
	seen map[[bankPartitions]int]bool
}

// TestQueriesSeeWholeCheckpoints takes the number of kills for each database from the variable KILLS.
func TestQueriesSeeWholeCheckpoints(t *testing.T) {
	t.Parallel()
	t.Run("postgres", func(t *testing.T) {
		db := postgrestest.Start(t)
		db.Query(balanceTables + `; CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
			AS $$ BEGIN INSERT INTO seen VALUES (NEW.cents, NEW.legs); RETURN NEW; END $$;
			CREATE TRIGGER noted AFTER UPDATE ON total FOR EACH ROW EXECUTE FUNCTION note()`)
		startBank(t, db, db.URL()).run()
	})
	t.Run("mysql", func(t *testing.T) {
		db := mysqltest.Start(t, mysqltest.MySQL)
		db.Query(balanceTables +
			"; CREATE TRIGGER noted AFTER UPDATE ON total FOR EACH ROW INSERT INTO seen VALUES (NEW.cents, NEW.legs)")
		startBank(t, db, db.URL()).run()
	})
}

// startBank delays the responses of the database, which widens any gap between two transactions.
func startBank(t *testing.T, db databaseServer, url string) *bank {
	b := &bank{till: till{newScenario(t, "bank", 0)}, db: db, seen: map[[bankPartitions]int]bool{}}
	urls := strings.NewReplacer(
		"CLEARING", serveClearing(t, &b.slow), "DATABASE", postgrestest.Delayed(t, url, 2*time.Millisecond))
	b.createTopics(bankPartitions, "transfers", "balances", "total")
	script := b.write(urls.Replace(balancesScript))
	b.start(3, []string{"WEIR__CHECKPOINT__STORE=file://" + b.store()}, script, "--brokers", b.kafka.Brokers()[0])
	return b
}

func (b *bank) run() {
	b.send(1)
	b.catchUp()
	for kill := range testrun.Number(b.t, "KILLS", 2) {
		b.slow.Store(kill%2 == 0)
		b.trade(25)
		programs.Restart(b.t, b.victim())
		b.slow.Store(false)
		b.trade(10)
		b.catchUp()
	}

	// A backlog in the input, and then one in the topics of the tables, which a kill interrupts.
	b.send(5000)
	b.catchUp()
	b.db.Crash()
	for range 10 {
		b.send(500)
		b.pause(400)
	}
	programs.Restart(b.t, b.victim())
	b.db.Recover()
	b.trade(10)
	b.catchUp()

	b.db.Await("SELECT total.legs - sum(balances.legs) FROM total, balances GROUP BY total.legs", "0")
	if wrong := b.db.Query("SELECT * FROM seen WHERE cents <> 0 OR legs % 3 <> 0"); len(wrong) > 0 {
		b.t.Errorf("the trigger has seen %d false totals, such as %s", len(wrong), wrong[0])
	}
	updates := b.db.Query("SELECT count(*) FROM seen")[0]
	b.t.Logf("the reads have seen %d checkpoints, and the trigger %s", len(b.seen), updates)
}

// send produces n transfers in each partition.
func (b *bank) send(n int) {
	var records []kafkatest.Record
	for i := range n * bankPartitions {
		p, next := i%bankPartitions, transfer{b.random.IntN(bankAccounts), b.random.IntN(bankAccounts), b.random.IntN(999)}
		b.sent[p] = append(b.sent[p], next)
		records = append(records, kafkatest.Record{Partition: int32(p), Time: time.Now(), Value: fmt.Appendf(nil,
			`{"payer":%d,"payee":%d,"cents":%d,"branch":%d}`, next.payer, next.payee, next.cents, bankAccounts+p)})
	}
	b.produce("transfers", records...)
}

// trade sends small batches, and reads the table for a tenth of a second after each.
func (b *bank) trade(batches int) {
	for range batches {
		b.send(5)
		for began := time.Now(); time.Since(began) < 100*time.Millisecond; {
			b.read()
		}
	}
}

// catchUp reads the table until it has all transfers.
func (b *bank) catchUp() {
	wait := programs.Wait{Patience: b.patience, Interval: time.Millisecond}
	wait.Until(b.t, b.name+": all transfers", func() error {
		programs.WantRunning(b.t, b.instances...)
		for p, n := range b.read() {
			if n < len(b.sent[p]) {
				return fmt.Errorf("the table has %d of %d transfers of partition %d", n, len(b.sent[p]), p)
			}
		}
		return nil
	})
}

// read compares the table with the query, and returns how many transfers of each partition it reflects.
func (b *bank) read() (offsets [bankPartitions]int) {
	got := b.db.Query("SELECT account, cents, legs FROM balances ORDER BY account")
	for _, row := range got {
		var account, cents, legs int
		_, err := fmt.Sscanf(row, "%d|%d|%d", &account, &cents, &legs)
		b.must(err)
		if account >= bankAccounts {
			offsets[account-bankAccounts] = legs
		}
	}
	if want := b.balancesAt(offsets); !slices.Equal(got, want) {
		b.t.Fatalf("after the transfers %v, the table has\n%q, want\n%q", offsets, got, want)
	}
	b.seen[offsets] = true
	return offsets
}

// balancesAt returns the rows of the query for the first transfers of each partition.
func (b *bank) balancesAt(offsets [bankPartitions]int) (rows []string) {
	var cents, legs [bankAccounts + bankPartitions]int
	for p, n := range offsets {
		for _, next := range b.sent[p][:n] {
			cents[next.payer] -= next.cents
			cents[next.payee] += next.cents
			legs[next.payer]++
			legs[next.payee]++
		}
		legs[bankAccounts+p] = n
	}
	for account := range legs {
		if legs[account] > 0 {
			rows = append(rows, fmt.Sprintf("%d|%d|%d", account, cents[account], legs[account]))
		}
	}
	return rows
}
