package sql

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/observe"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

const stackedViews = `SET 'pipeline.name' = 'stacked'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (customer INT, amount BIGINT, qty INT, code STRING, status INT)
  WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json' /* policy */);
CREATE TABLE customers (id INT, tier INT)
  WITH ('connector' = 'kafka', 'topic' = 'customers', 'format' = 'json' /* policy */);
CREATE VIEW priced AS SELECT customer, code,
  amount / qty AS price
FROM orders WHERE status > 0;
CREATE VIEW totals AS SELECT customer, SUM(price) AS total,
  1 + MAX(CAST(code AS INT)) AS next_code
FROM priced GROUP BY customer;
CREATE VIEW summary AS SELECT c.id, t.next_code,
  t.total / c.tier AS per_tier
FROM customers c JOIN totals t ON t.customer = c.id;
CREATE TABLE report (id INT PRIMARY KEY, score BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'report', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO report SELECT id, SUM(per_tier + next_code) FROM summary GROUP BY id`

// runStacked sends one customer and one order through stackedViews, whose tables get further options.
func runStacked(t *testing.T, options, customer, order string) (*offline.Job, error) {
	job, err := offline.Start(load(t, "job.sql", strings.ReplaceAll(stackedViews, "/* policy */", options)))
	must(t, err)
	_, err = job.Append("customers", record.Record{Value: []byte(customer)})
	must(t, err)
	_, err = job.Append("orders", record.Record{Value: []byte(order)})
	must(t, err)
	return job, job.Finish(t.Context())
}

func TestARecordErrorNamesTheViewTheColumnAndTheLine(t *testing.T) {
	const notInt = ": the string cannot be read as INT"
	// step and text are the values of weir.operator and weir.error in the releases.
	for _, c := range []struct{ customer, order, view, column, line, step, text string }{
		{`{}`, `{"status":1,"amount":1,"qty":0}`, "priced", "price", "7", "priced-select", "price: division by zero"},
		{`{}`, `{"status":"new"}`, "priced", "status", "8", "priced-where", "field status" + notInt},
		{`{}`, `{"status":1,"code":"x"}`, "totals", "next_code", "10", "totals-group", "next_code" + notInt},
		{`{"id":1,"tier":"a"}`, `{}`, "summary", "tier", "14", "summary-join-t-left", "l_tier: field tier" + notInt},
		{
			`{"id":1,"tier":0}`, `{"status":1,"customer":1,"amount":1,"qty":1}`, "summary", "per_tier", "13",
			"summary-select", "per_tier: division by zero",
		},
		{
			`{}`, `[1]`, "priced", "", "8",
			"priced-where", "the source declares fields: expected a JSON object at byte 0, found an array",
		},
	} {
		job, err := runStacked(t, ", 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead'", c.customer, c.order)
		must(t, err)
		wantOneDeadLetter(t, job, map[string]string{
			"weir.view": c.view, "weir.column": c.column, "weir.line": c.line, "weir.operator": c.step, "weir.error": c.text,
		})

		inError, inStatus := c.view, c.view+" (line "+c.line+")"
		if c.column != "" {
			inError, inStatus = c.view+", column "+c.column, c.view+" (column "+c.column+", line "+c.line+")"
		}
		notices := fmt.Sprint(observe.Summary(job.Plan(), []*task.Stats{job.Stats(0)}, true))
		wantScriptWords(t, notices, inStatus+" sent 1 record")

		_, err = runStacked(t, "", c.customer, c.order)
		subject := "the record at offset 0"
		if c.step == "summary-select" {
			subject = "a joined row"
		}
		wantScriptWords(t, fmt.Sprint(err), "job.sql:"+c.line+": "+inError+": "+subject)
		bad, ok := errors.AsType[*task.RecordError](err)
		if !ok || !errors.Is(err, task.ErrOperator) {
			t.Fatalf("%v has lost its type", err)
		}
		released := "^operator " + c.step + `: job.sql:\d+: the record .* cannot be processed: ` + c.text + ";"
		if !regexp.MustCompile(released).MatchString(bad.InSteps()) {
			t.Errorf("%s does not match %s", bad.InSteps(), released)
		}
	}
}

func wantOneDeadLetter(t *testing.T, job *offline.Job, headers map[string]string) {
	t.Helper()
	dead := job.Output("dead")
	if len(dead) != 1 {
		t.Fatalf("got %d dead letters, want one with %v", len(dead), headers)
	}

	got := map[string]string{}
	for _, h := range dead[0].Headers {
		got[string(h.Key)] = string(h.Value)
	}
	for name, want := range headers {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
}

// compilersWord matches a generated step, an option of a verb, or a duration in Go's form.
var compilersWord = regexp.MustCompile(
	`\w-(select|where|having|group|join|top|rank|keyed|upsert|over)\b|\w\.(rows|order)\b|\b(join|top)\.\w|\dm0s`)

func wantScriptWords(t *testing.T, message, want string) {
	t.Helper()
	if !strings.Contains(message, want) || compilersWord.MatchString(message) {
		t.Errorf("want %q and no word of the compiler in: %s", want, message)
	}
}

func TestReasonsForRandomEditsHaveTheWordsOfTheScript(t *testing.T) {
	var before *topology.Blueprint
	for seed := range testrun.Seeds(t, 40) {
		now := load(t, "job.sql", newBank(t, seed).randomScript(seed%4 == 3)).Graph.Blueprint()
		for _, step := range topology.Compare(cmp.Or(before, now), now, func(string) bool { return false }) {
			for _, c := range step.Changes {
				wantScriptWords(t, c.Reason, "")
			}
		}

		var err error
		before, err = topology.ParseBlueprint([]byte(now.Text()))
		must(t, err)
	}
}

// A revision is a digest of the blueprint and of the description of the plan.
func TestLinesAreNoPartOfAPlan(t *testing.T) {
	plan := func(script string) string {
		job, err := offline.Start(load(t, "job.sql", script))
		must(t, err)
		return fmt.Sprint(job.Plan().Blueprint().Text(), job.Plan().Describe())
	}
	if was, is := plan(stackedViews), plan(strings.ReplaceAll(stackedViews, "\n", "\n\n")); was != is {
		t.Errorf("empty lines have changed the plan from\n%s\nto\n%s", was, is)
	}
}
