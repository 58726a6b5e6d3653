package settled

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/servicetest"
)

const (
	byForeignKey = `CREATE VIEW priced AS SELECT o.id, o.currency, amount, rate, note
  FROM orders o JOIN rates r ON r.id = o.currency;`
	byColumn = `CREATE VIEW priced AS SELECT o.id, o.currency, amount, rate, note
  FROM orders o JOIN rates r ON r.currency = o.currency;`
	// revenue reads the note, so that the join emits it.
	revenue = `INSERT INTO totals SELECT currency, SUM(IF(note = '', 0, amount * rate)) FROM priced GROUP BY currency;`
)

// rateAt returns rates with uneven distances, so that a mix of them is unlikely to give the total of one.
func rateAt(offset int) int { return 1000*(offset+1) + offset*offset }

func TestAFanOutIsPublishedWhole(t *testing.T) {
	for name, c := range map[string]struct{ join, clock string }{
		"foreign key":   {join: byForeignKey},
		"regular":       {join: byColumn},
		"by event time": {"SET 'weir.order' = 'time'; SET 'table.exec.source.idle-timeout' = '0';" + byColumn, eventTime},
	} {
		t.Run(name, func(t *testing.T) {
			graph, restored := compile(t, c.join+revenue, "CLOCK", c.clock), 0
			for seed := range max(testrun.Seeds(t, 6), 3) {
				t.Log("seed", seed)
				restored += changeRates(start(t, randomOptions(graph, seed)), c.clock != "")
			}
			if restored == 0 {
				t.Error("no crash has restored an unsettled checkpoint")
			}
		})
	}
}

func changeRates(j job, waitsForWatermark bool) (restored int) {
	j.sendOrders(orders)
	j.commit()

	var valid []int
	check := func() {
		for _, total := range j.totals() {
			if !slices.Contains(valid, total) {
				j.t.Fatalf("committed the total %d, want one of %v", total, valid)
			}
		}
		for _, p := range j.SettledPositions() {
			if p.Topic == "rates" && p.Offset > 0 && !waitsForWatermark && j.lastTotal() != valid[p.Offset-1] {
				j.t.Fatalf("a settled checkpoint at offset %d has the total %d of %v", p.Offset, j.lastTotal(), valid)
			}
		}
	}
	for offset := range 4 {
		valid = append(valid, orders*rateAt(offset))
		j.sendRate(rateAt(offset))
		if waitsForWatermark {
			j.send("rates", 2, `"currency":2`)
			j.send("orders", orders, `"currency":3`)
		}
		restored += j.disturb(check)
	}

	j.End()
	j.commit()
	check()
	if j.lastTotal() != valid[len(valid)-1] {
		j.t.Fatalf("the totals are %v, want the last of %v", j.totals(), valid)
	}
	return restored
}

func TestBothLegsOfATransferPassAFunctionTogether(t *testing.T) {
	service := httptest.NewServer(servicetest.Service{Func: func(in *servicetest.Invocation) error {
		var arguments struct{ X int }
		err := json.Unmarshal(in.Value, &arguments)
		in.Results = []servicetest.Result{{Value: -arguments.X}}
		return err
	}})
	defer service.Close()

	graph := compile(t, `CREATE FUNCTION negated(x INT) RETURNS INT WITH ('url' = '`+service.URL+`');
CREATE TABLE transfers (id INT, cents INT) WITH ('connector' = 'kafka', 'topic' = 'transfers', 'format' = 'json');
CREATE VIEW legs AS SELECT id, cents FROM transfers UNION ALL SELECT id + 1, negated(cents) FROM transfers;
INSERT INTO totals SELECT 1, SUM(balance) FROM (SELECT id, SUM(cents) AS balance FROM legs GROUP BY id);`)

	for seed := range max(testrun.Seeds(t, 18), 3) {
		j := start(t, randomOptions(graph, seed))
		for n := range 10 {
			j.send("transfers", n%4, fmt.Sprint(`"cents":`, 1<<n))
			j.disturb(func() {})
		}
		j.commit()
		if got := slices.Compact(j.totals()); !slices.Equal(got, []int{0}) {
			t.Errorf("seed %d: the totals are %v", seed, got)
		}
	}
}

func TestABarrierWaitsForAFanOut(t *testing.T) {
	j := start(t, offline.Options{Graph: compile(t, byForeignKey+revenue), Subtasks: 2})
	j.sendOrders(manyOrders)
	j.commit()

	j.sendRate(3)
	for range 3 {
		must(t, j.Checkpoint(t.Context()))
		if j.SettledPositions() == nil {
			t.Fatal("a checkpoint is not settled")
		}
	}
	if got := j.totals(); !slices.Equal(got, []int{3 * manyOrders}) {
		t.Errorf("the totals are %v", got)
	}
}

func TestHeldRowsSurviveAStopAndAnEdit(t *testing.T) {
	j := start(t, offline.Options{Graph: compile(t, byForeignKey+revenue), SettleTimeout: never})
	j.sendOrders(manyOrders)
	j.commit()
	j.interrupt(3)
	must(t, j.Stop(t.Context()))

	o := j.Options()
	o.Graph = compile(t, byForeignKey+revenue+`CREATE TABLE ids (id INT PRIMARY KEY) WITH (UPSERTS, 'topic' = 'ids');
INSERT INTO ids SELECT id FROM orders;`)
	must(t, j.Restart(o))
	j.commit()
	if got := j.totals(); !slices.Equal(got, []int{3 * manyOrders}) {
		t.Errorf("the totals are %v", got)
	}
}

// Each checkpoint brings more work than the job does until the next one.
func TestResultsAppearUnderConstantOverload(t *testing.T) {
	j := start(t, offline.Options{Graph: compile(t, byForeignKey+revenue), Subtasks: 2, SettleTimeout: never})
	j.sendOrders(orders)
	j.commit()
	for offset := 0; len(j.totals()) == 0; offset += 3 {
		if offset > 100 {
			t.Fatal("the results are still held")
		}
		for n := range 3 {
			j.sendRate(rateAt(offset + n))
		}
		must(t, j.Checkpoint(t.Context()))
	}
	if j.notices(notice.UnsettledHeld) == 0 {
		t.Error("results were held without a notice")
	}
}
