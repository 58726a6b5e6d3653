package settled

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
)

const (
	nullable, notNull = "total BIGINT", "total BIGINT NOT NULL"
	setEnforcer       = "SET 'table.exec.sink.not-null-enforcer' = "
	copyPayments      = "INSERT INTO totals SELECT id, cents FROM payments"
	sumPayments       = "INSERT INTO totals SELECT id, SUM(cents) FROM payments GROUP BY id"
)

func (j job) pay(values ...string) {
	for _, value := range values {
		_, err := j.Append("payments", record.Record{Value: []byte(value), Timestamp: j.Now().UnixMilli()})
		must(j.t, err)
	}
}

func (j job) wantStop(text string) {
	j.t.Helper()
	if err := j.Commit(j.t.Context()); err == nil || !strings.Contains(err.Error(), text) {
		j.t.Fatalf("got %v, want an error with %q", err, text)
	}
}

func TestASinkRefusesNullsByDefault(t *testing.T) {
	const column, key = "the column total is NOT NULL", "the column id of the key is NOT NULL"
	const json = "'value.format' = 'json', 'topic' = 'out'"
	const upserts = "'connector' = 'upsert-kafka', 'key.format' = 'json', "
	const csv = "'connector' = 'kafka', 'topic' = 'o', 'format' = 'csv'"
	const exceptKey = upserts + json + ", 'value.fields-include' = 'EXCEPT_KEY'"
	into := func(columns, options string) string {
		return "CREATE TABLE o (" + columns + ") WITH (" + options + "); INSERT INTO o SELECT id, cents FROM payments"
	}
	for name, c := range map[string]struct{ statements, payment, want string }{
		"column":          {copyPayments, `{"id":1}`, column},
		"key":             {copyPayments, `{"cents":1}`, key},
		"sum":             {sumPayments, `{"id":2}`, column},
		"key of a group":  {sumPayments, `{"cents":1}`, key},
		"group with TTL":  {"SET 'table.exec.state.ttl' = '1 d';" + sumPayments, `{"id":2}`, column},
		"sorted":          {"SET 'weir.order' = 'time';" + copyPayments, `{"id":1}`, column},
		"another key":     {"INSERT INTO totals SELECT MAX(cents), COUNT(*) FROM payments GROUP BY id", `{"id":2}`, key},
		"appended":        {into("id INT, "+nullable, "'connector' = 'kafka', "+json), `{"id":1}`, column},
		"csv":             {into("id INT, "+nullable, csv), `{}`, column},
		"only in the key": {into("id INT PRIMARY KEY, n INT", exceptKey), `{}`, key},
		"declared in a view": {
			"CREATE MATERIALIZED VIEW v (PRIMARY KEY (id)) WITH ('topic' = 'v') AS SELECT id, cents FROM payments", `{}`, key,
		},
	} {
		t.Run(name, func(t *testing.T) {
			j := start(t, offline.Options{Graph: compile(t, payments+c.statements, nullable, notNull), Subtasks: 2})
			j.pay(`{"id":1,"cents":5}`)
			j.commit()
			j.pay(c.payment)
			j.wantStop(c.want)
		})
	}
}

func TestAKeyThatIsNotDeclaredMayBeNull(t *testing.T) {
	for _, statements := range []string{
		"CREATE MATERIALIZED VIEW v WITH ('topic' = 'out') AS SELECT id, SUM(cents) AS n FROM payments GROUP BY id",
		`CREATE TABLE o WITH ('connector' = 'kafka', 'topic' = 'out', 'value.format' = 'json', 'key.format' = 'json',
		  'key.fields' = 'id') AS SELECT id, cents FROM payments`,
	} {
		j := start(t, offline.Options{Graph: compile(t, payments+statements)})
		j.pay(`{"cents":5}`)
		j.commit()
		if out := j.Output("out"); len(out) != 1 || string(out[0].Key) != `{"id":null}` {
			t.Errorf("%s: got %v", statements, out)
		}
	}
}

func TestANullThatIsReplacedStopsNoJob(t *testing.T) {
	for _, setting := range []string{"", "SET 'table.exec.state.ttl' = '1 d';"} {
		for seed := range uint64(6) {
			j := start(t, randomOptions(compile(t, payments+setting+sumPayments, nullable, notNull), seed))
			j.pay(`{"id":1}`, `{"id":1,"cents":5}`)
			j.wantTotals(5)
		}
	}

	const joined = "INSERT INTO totals SELECT o.id, rate FROM orders o LEFT JOIN rates r ON r.id = o.currency"
	j := start(t, offline.Options{Graph: compile(t, joined, nullable, notNull), Subtasks: 2})
	j.sendOrders(1)
	must(t, j.Settle(t.Context()))
	j.sendRates(7)
	j.wantTotals(7)
}

func TestANullKeyThatIsReplacedLeavesNoRecord(t *testing.T) {
	j := start(t, offline.Options{Graph: compile(t, "INSERT INTO totals SELECT currency, rate FROM rates"), Subtasks: 2})
	j.send("rates", 1, `"rate":5`)
	must(t, j.Settle(t.Context()))
	j.sendRates(6)
	j.wantTotals(6)
}

// The sink's encoder is fused with the map, and so sees only the rows with a null.
func TestAFusedEncoderLearnsOfReplacedRows(t *testing.T) {
	c, err := config.Parse("job.yaml", []byte(`version: 1
job: job
sources: {payments: {topic: payments, format: json, fields: {id: int, cents: int}}}
operators:
  sums: {from: payments, key: id, aggregate: {sum: sum(cents)}}
  rows: {from: sums, map: {total: sum}}
sinks: {totals: {from: rows, topic: totals, not_null: total}}`), nil)
	must(t, err)
	j := start(t, offline.Options{Graph: c.Graph})
	j.pay(`{"id":1}`, `{"id":2}`, `{"id":1,"cents":5}`)
	must(t, j.Settle(t.Context()))
	j.pay(`{"id":2,"cents":5}`)
	j.wantTotals(5, 5)

	j.pay(`{"id":3}`)
	j.wantStop("the column total is NOT NULL")
}

func TestEachWayOnFromANullWorks(t *testing.T) {
	for name, c := range map[string]struct {
		statements string
		want       int
	}{
		"COALESCE": {strings.Replace(sumPayments, "SUM(cents)", "COALESCE(SUM(cents), 0)", 1), 3},
		"DROP":     {setEnforcer + "'DROP';" + sumPayments, 2},
		"IGNORE":   {setEnforcer + "'IGNORE';" + sumPayments, 3},
	} {
		t.Run(name, func(t *testing.T) {
			j := start(t, offline.Options{Graph: compile(t, payments+sumPayments, nullable, notNull)})
			j.pay(`{"id":1,"cents":5}`)
			j.commit()
			j.pay(`{"id":2}`, `{"id":1,"cents":1}`)
			j.wantStop(name)

			must(t, j.Restart(offline.Options{Graph: compile(t, payments+c.statements, nullable, notNull)}))
			j.commit()
			written := map[string]bool{}
			for _, r := range j.Output("totals") {
				written[string(r.Value)] = true
			}
			if len(written) != c.want || !written[`{"id":1,"total":6}`] {
				t.Errorf("got %v, want %d rows and the total 6", written, c.want)
			}
		})
	}
}

func TestEachRowWithANullKeyBecomesADeadLetter(t *testing.T) {
	j := start(t, offline.Options{Graph: compile(t, payments+copyPayments, "'topic' = 'payments'",
		"'topic' = 'payments'"+deadLetters), Subtasks: 2})
	for cents := range 3 {
		j.pay(fmt.Sprintf(`{"cents":%d}`, cents))
	}
	j.pay(`{"id":1,"cents":5}`)
	j.wantTotals(5)
	if n := len(j.Output("dead")); n != 3 {
		t.Errorf("%d dead letters, want 3", n)
	}
}

func TestAnInsertMustNameEachNotNullColumn(t *testing.T) {
	const script = "SET 'pipeline.name' = 'job';" + payments + `CREATE TABLE o (id INT, total BIGINT NOT NULL)
  WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json'); INSERT INTO o (id) SELECT id FROM payments`
	if _, err := config.Parse("job.sql", []byte(script), nil); err == nil || !strings.Contains(err.Error(), "total") {
		t.Errorf("got %v", err)
	}
}
