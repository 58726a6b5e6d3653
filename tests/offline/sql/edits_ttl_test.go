package sql

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const (
	sumsByPayer  = "SELECT payer, SUM(amount) FROM payments GROUP BY payer"
	evenSums     = " HAVING SUM(amount) / 1000 % 2 = 0"
	lastPayments = `CREATE VIEW kept AS SELECT payer, amount FROM payments
		QUALIFY ROW_NUMBER() OVER (PARTITION BY payer ORDER BY ts DESC) = 1;`
	keptPayments = "SELECT payer, amount FROM kept"
	copyOfKept   = "CREATE TABLE copies (payer INT PRIMARY KEY NOT ENFORCED, amount INT) " + upserts + "'copies');" +
		"INSERT INTO copies " + keptPayments + ";"
	sumOfKept = "SELECT payer % 2, SUM(amount) FROM kept GROUP BY payer % 2"
)

// underATTL gives a script over bank a TTL of an hour.
func underATTL(script string) string { return strings.Replace(script, "ttl' = '0'", "ttl' = '1 h'", 1) }

// editsUnderATTL returns pairs of scripts, by the name of the edit.
func editsUnderATTL() map[string][2]string {
	edits := map[string][2]string{}
	const large = " WHERE amount > 5000"
	for name, q := range map[string]struct{ text, filter string }{
		"group":    {sumsByPayer, evenSums},
		"distinct": {"SELECT payer, COUNT(DISTINCT amount) + AVG(fee) FROM payments GROUP BY payer", " HAVING AVG(fee)>1.5"},
		"total":    {"SELECT 1, SUM(amount) FROM payments", " HAVING SUM(amount) < 0"},
		"last":     {lastPayments + keptPayments, large},
		"arrival":  {strings.Replace(lastPayments, "ts DESC", "pt DESC", 1) + keptPayments, large},
		"greatest": {strings.Replace(lastPayments, "ts DESC", "amount DESC", 1) + keptPayments, large},
		"top-2": {`CREATE VIEW kept AS SELECT *, ROW_NUMBER() OVER (PARTITION BY payer ORDER BY amount) AS n
			FROM payments QUALIFY n <= 2; SELECT payer, n, amount FROM kept`, large},
	} {
		plain := bankScript(q.text)
		if name == "top-2" {
			plain = strings.Replace(plain, "PRIMARY KEY NOT ENFORCED, v DECIMAL(24,2)",
				", n BIGINT, v INT, PRIMARY KEY (k, n) NOT ENFORCED", 1)
		}
		filtered := plain + q.filter
		edits[name+" gains a filter"] = [2]string{underATTL(plain), underATTL(filtered)}
		edits[name+" loses its filter"] = [2]string{underATTL(filtered), underATTL(plain)}
		edits[name+" loses its TTL"] = [2]string{underATTL(plain), plain}
		edits[name+" with a filter loses its TTL"] = [2]string{underATTL(filtered), filtered}
	}
	for name, view := range map[string]string{
		"last":  lastPayments,
		"group": "CREATE VIEW kept AS SELECT payer, SUM(amount) AS amount FROM payments GROUP BY payer;",
	} {
		copied := view + copyOfKept
		edits[name+" gains a sum"] = [2]string{underATTL(bank + copied), underATTL(bankScript(copied + sumOfKept))}
	}

	const pairs = " FROM payments a JOIN payments b ON a.payer = b.payer"
	for name, query := range map[string]string{
		"join":         "SELECT a.amount * 10000 + b.amount, a.fee" + pairs,
		"sum of pairs": "SELECT a.payer, SUM(b.amount)" + pairs + " GROUP BY a.payer",
	} {
		edits[name+" loses its TTL"] = [2]string{underATTL(bankScript(query)), bankScript(query)}
	}
	return edits
}

func TestAnEditUnderATTLReachesAllLiveKeys(t *testing.T) {
	clocks := map[string]*strings.Replacer{
		"watermark":  strings.NewReplacer(),
		"Kafka time": strings.NewReplacer(",\n  WATERMARK FOR ts AS ts", ""),
		"time order": strings.NewReplacer("'bank';", "'bank'; SET 'weir.order' = 'time';"),
	}
	edits := editsUnderATTL()
	for clock, replacer := range clocks {
		for seed, name := range slices.Sorted(maps.Keys(edits)) {
			t.Run(clock+"/"+name, func(t *testing.T) {
				t.Parallel()
				before, after := replacer.Replace(edits[name][0]), replacer.Replace(edits[name][1])
				b := newBank(t, uint64(seed))
				b.start(before)
				b.feed(20)
				b.commit()

				copies := len(b.Output("copies"))
				_, err := b.edit(after)
				must(t, err)
				b.commit()
				if more := len(b.Output("copies")) - copies; more > 0 {
					t.Errorf("the edit has written %d records to an unchanged topic", more)
				}
				b.feed(2)
				b.expectRowsOf(after)
			})
		}
	}
}

func TestAGracefulStopLetsFinalRowsLoseTheirTTL(t *testing.T) {
	edits := editsUnderATTL()
	for _, name := range []string{"group", "last", "greatest"} {
		t.Run(name, func(t *testing.T) {
			scripts := edits[name+" with a filter loses its TTL"]
			b := newBank(t, 1)
			b.start(scripts[0])
			unaligned := b.Options()
			unaligned.Subtasks, unaligned.Unaligned = 3, true
			must(t, b.Restart(unaligned))
			for round := 0; !b.HasInFlight(); round++ {
				if round == 50 {
					t.Fatal("no checkpoint has in-flight records")
				}
				b.feed(5)
				must(t, b.Step(t.Context(), 10))
				must(t, b.Checkpoint(t.Context()))
			}

			edited := unaligned
			edited.Graph = load(t, "job.sql", scripts[1]).Graph
			stored := b.Plan().Blueprint()
			stored.InFlight = true
			plan := topology.Compare(stored, edited.Graph.Blueprint(), func(string) bool { return false })
			var losses []topology.Change
			for _, step := range plan {
				losses = append(losses, step.Losses()...)
			}
			// The refusal of a script shows only the first loss of an operator.
			const advice = "final rows may be in flight to it; stop the job gracefully"
			if err := b.Restart(edited); err == nil || len(losses) == 0 || !strings.Contains(losses[0].Reason, advice) {
				t.Fatalf("the error is %v and the losses are %v, want a refusal that advises a graceful stop", err, losses)
			}

			must(t, b.Restart(unaligned))
			must(t, b.Stop(t.Context()))
			// In a backlog, records also wait in the queue of the TTL. That refusal has its own advice.
			if err := b.Restart(edited); err != nil {
				if !strings.Contains(err.Error(), "let the job catch up") {
					t.Fatal(err)
				}
				must(t, b.Restart(unaligned))
				b.commit()
				must(t, b.Stop(t.Context()))
				must(t, b.Restart(edited))
			}
			b.feed(2)
			b.expectRowsOf(scripts[1])
		})
	}
}

// payAtHour commits a payment that is made some hours after the epoch.
func (b *bankJob) payAtHour(hour int64, payer, amount int) {
	b.SetClock(b.Options().Start.Add(time.Duration(hour) * time.Hour))
	at := b.Now().UnixMilli()
	value := fmt.Appendf(nil, `{"payer":%d,"amount":%d,"ts":%d}`, payer, amount, at)
	b.send("payments", record.Record{Value: value, Timestamp: at})
	b.commit()
}

// Payer 1 has expired before the edit. Payer 2 returns long after it, and payer 3 does not.
func TestAnEditUnderATTLLeavesExpiredKeysAlone(t *testing.T) {
	const small = " HAVING SUM(amount) < 5"
	expiring := underATTL(bankScript(sumsByPayer))
	for name, c := range map[string]struct{ before, after, want string }{
		"add HAVING":    {expiring, expiring + small, "1:10 2:1"},
		"remove HAVING": {expiring + small, expiring, "2:1 3:30"},
		"remove TTL":    {expiring, bankScript(sumsByPayer), "1:10 2:21 3:30"},
	} {
		b := newBank(t, 1)
		b.start(c.before)
		b.payAtHour(1, 1, 10)
		b.payAtHour(10, 2, 20)
		b.payAtHour(10, 3, 30)
		_, err := b.edit(c.after)
		must(t, err)
		b.commit()
		b.payAtHour(20, 2, 1)

		short := strings.NewReplacer(`{"k":`, "", `,"v"`, "", ".00}", "")
		rows := slices.Sorted(maps.Values(compactedTopic(b.Job, "res")))
		if got := short.Replace(strings.Join(rows, " ")); got != c.want {
			t.Errorf("%s: the sink has %s, want %s", name, got, c.want)
		}
	}
}

// The last edit would write each row that the table still has.
func TestTheRowsOfANewTableExpireUnderATTL(t *testing.T) {
	script := underATTL(bankScript(sumsByPayer))
	b := newBank(t, 1)
	b.start(script)
	b.payAtHour(1, 1, 10)
	_, err := b.edit(script + " HAVING SUM(amount) > 15")
	must(t, err)
	b.commit()
	b.payAtHour(10, 2, 12)

	_, err = b.edit(script + " HAVING SUM(amount) > 5")
	must(t, err)
	b.commit()
	if rows := compactedTopic(b.Job, "res"); len(rows) != 1 || rows[`{"k":2}`] == "" {
		t.Errorf("the sink has %v, want only the row of payer 2", rows)
	}
}

func TestANewHavingOverANewAggregateNeedsConsent(t *testing.T) {
	b := newBank(t, 1)
	b.start(underATTL(bankScript(sumsByPayer)))
	b.payAtHour(1, 1, 10)
	_, err := b.edit(underATTL(bankScript(sumsByPayer + " HAVING COUNT(*) > 0")))
	if err == nil || !strings.Contains(err.Error(), "covers only the records from now on") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestASecondEditUnderATTLWaitsForTheRowsOfTheFirst(t *testing.T) {
	testrun.Slow(t)
	const payers = 3000
	sums, last := bankScript(sumsByPayer), bankScript(lastPayments+keptPayments)
	for name, c := range map[string]struct{ plain, filter, second string }{
		"group loses its TTL":  {sums, " HAVING SUM(amount) < 0", sums},
		"group gains a filter": {sums, " HAVING SUM(amount) < 0", underATTL(sums + " HAVING SUM(amount) > 0")},
		"last loses its TTL":   {last, " WHERE amount < 0", last},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBank(t, 1)
			b.start(underATTL(c.plain + c.filter))
			for payer := range payers {
				b.send("payments", record.Record{Value: fmt.Appendf(nil, `{"payer":%d,"amount":1,"ts":0}`, payer)})
			}
			b.commit()

			first, second := b.options(underATTL(c.plain)), b.options(c.second)
			first.Subtasks = 1
			must(t, b.Restart(first))
			must(t, b.Stop(t.Context()))
			if err := b.Restart(second); !strings.Contains(fmt.Sprint(err), "the previous edit has yet to write") {
				b.commit()
				t.Fatalf("got %v and %d rows, want a refusal", err, len(compactedTopic(b.Job, "res")))
			}

			for _, o := range []offline.Options{first, second} {
				must(t, b.Restart(o))
				b.commit()
			}
			if rows := len(compactedTopic(b.Job, "res")); rows != payers {
				t.Errorf("the sink has %d rows, want %d", rows, payers)
			}
		})
	}
}

func TestAJoinLosesItsTTLInABacklog(t *testing.T) {
	withEachClock(t, func(t *testing.T, columns string) {
		script := oneHourTTL + overAAndB(columns, "SELECT a.k, 100 * a.n + b.n FROM a JOIN b ON a.k = b.k", false)
		continueWith := func(ttl string) clockedJob {
			j := startInBacklog(t, "job.sql", script)
			edited := startClocked(t, "job.sql", strings.Replace(script, "1 h", ttl, 1), 2, 3)
			must(t, j.Restart(edited.Options()))
			j.catchUp()
			return j
		}
		want := resultValues(continueWith("36500 d").Job, false)
		continueWith("0").wantRows(0, false, want...)
	})
}

// startWithFormula returns a job with a formula and no table, and the edit that adds a filtered table.
func startWithFormula(t *testing.T) (*bankJob, offline.Options) {
	const before = `
version: 1
job: ratios
sources:
  payments: {topic: payments, format: json, on_error: drop}
operators:
  ratios: {from: payments, key: payer, aggregate: {ratio: 60 * count() / sum(amount)}, ttl: 1h}
sinks:
  res: {from: ratios, topic: res}
`
	after := strings.NewReplacer(
		"ttl: 1h}", "ttl: 1h, table: true, final: true}\n  high: {from: ratios, filter: ratio > 2}",
		"res: {from: ratios", "res: {from: high",
	).Replace(before)

	job, err := offline.Start(load(t, "job.yaml", before))
	must(t, err)
	t.Cleanup(job.Close)
	return &bankJob{Job: job, t: t}, load(t, "job.yaml", after)
}

func TestANewTableUnderATTLHasTheResultsOfFormulas(t *testing.T) {
	b, edited := startWithFormula(t)
	b.payAtHour(1, 1, 10)
	b.payAtHour(1, 1, 20)
	b.payAtHour(1, 2, 60)
	must(t, b.Restart(edited))
	b.commit()
	requireSameRows(t, compactedTopic(b.Job, "res"), map[string]string{"1": `{"ratio":4}`})
}

func TestANewTableUnderATTLNamesAKeyWhoseFormulaFails(t *testing.T) {
	b, edited := startWithFormula(t)
	b.payAtHour(1, 7, 10)
	b.payAtHour(1, 7, -10)
	if err := b.Restart(edited); !strings.Contains(fmt.Sprint(err), `needs the row of the key "7": ratio`) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestAnEditUnderATTLNamesEachTopicThatLacksRows(t *testing.T) {
	const head = `
version: 1
job: sums
sources: {payments: {topic: payments, format: json}}
operators:
  sums: {from: payments, key: payer, aggregate: {n: sum(amount)}, ttl: 1h`
	before := load(t, "job.yaml", head+`, table: true, final: true}
  high: {from: sums, filter: n > 2}
sinks: {res: {from: high, topic: res}}`)
	after := load(t, "job.yaml", head+`}
sinks: {res: {from: sums, topic: res}, both: {from: [sums, payments], topic: both}}`)

	var changes []topology.Change
	transitions := topology.Compare(before.Graph.Blueprint(), after.Graph.Blueprint(), func(string) bool { return false })
	for _, each := range transitions {
		changes = append(changes, each.Changes...)
	}
	for _, topic := range []string{"both", "res"} {
		if !strings.Contains(fmt.Sprint(changes), "the topic "+topic+" gets a row only when it changes") {
			t.Errorf("no warning names %s: %v", topic, changes)
		}
	}
}
