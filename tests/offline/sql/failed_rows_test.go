package sql

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/failedrow"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

// failingPipeline takes the policy, the operators, and further options and sinks.
const failingPipeline = `version: 1
job: shop
checkpoint: {store: "file:///checkpoints"}
state: {dir: /state}
sources:
  orders: {topic: orders, format: json, on_error: %[1]s}
  %[2]s
operators:
  %[3]s
sinks:
  out: {from: result, topic: out}
  %[4]s
`

// pipelineCase is a pipeline that fails for the second of three orders.
type pipelineCase struct {
	operators, sinks string
	kind             failedrow.Kind
	// row is a part of the error, and rest are the results with on_error: drop.
	row  string
	rest []string
}

func (c pipelineCase) run(t *testing.T, policy string) (*offline.Job, error) {
	customers := ""
	if c.kind == failedrow.Joined {
		customers = "customers: {topic: customers, format: json, table: true, on_error: " + policy + "}"
	}
	job, err := offline.Start(load(t, "job.yaml", fmt.Sprintf(failingPipeline, policy, customers, c.operators, c.sinks)))
	must(t, err)
	if customers != "" {
		_, err = job.Append("customers", record.Record{Key: []byte("ann"), Value: []byte(`{"credit":7}`)})
		must(t, err)
	}
	for _, qty := range []int{4, 0, 5} {
		value := fmt.Appendf(nil, `{"qty":%d,"parts":[{"qty":%[1]d},{"qty":7}]}`, qty)
		_, err = job.Append("orders", record.Record{Key: []byte("ann"), Value: value})
		must(t, err)
	}
	return job, job.Finish(t.Context())
}

func TestTheFailedRowOfAPipelineFile(t *testing.T) {
	const fails = `{n: "7 % int(qty)"}`
	const lookUp = "result: {from: orders, key: key, join: {with: customers, select: "
	remainders := []string{`{"n":3}`, `{"n":2}`}
	for name, c := range map[string]pipelineCase{
		"record": {operators: "result: {from: orders, map: " + fails + "}", rest: remainders},
		"branch": {
			operators: "split: {from: orders, route: {small: qty < 100, large: true}}\n" +
				"  result: {from: split.small, map: " + fails + "}",
			sinks: "large: {from: split.large, topic: large}", rest: remainders,
		},
		"argument of a sum": {
			operators: `result: {from: orders, key: key, aggregate: {n: "sum(7 % int(qty))"}}`,
			rest:      []string{`{"n":3}`, `{"n":5}`},
		},
		"two readers": {
			operators: "result: {from: orders, map: " + fails + "}", sinks: "copy: {from: orders, topic: copy}",
			kind: failedrow.Shared, row: `the row is {"qty":0,`, rest: remainders,
		},
		"element": {
			operators: "each: {from: orders, flat_map: parts}\n  result: {from: each, map: " + fails + "}",
			kind:      failedrow.Computed, row: `the row is {"qty":0}, with the key ann`,
			rest: []string{`{"n":3}`, `{"n":0}`, `{"n":0}`, `{"n":2}`, `{"n":0}`},
		},
		"result of a sum": {
			operators: `sums: {from: orders, key: key, aggregate: {qty: "count()"}}` +
				"\n  result: {from: sums, map: {n: \"7 % (qty - 2)\"}}",
			kind: failedrow.Computed, row: `the row is {"qty":2}`, rest: []string{`{"n":0}`, `{"n":0}`},
		},
		"formula of a sum": {
			operators: `result: {from: orders, key: key, aggregate: {n: "7 % (count() - 2)"}}`,
			kind:      failedrow.Used, row: `the row is {"qty":0,`, rest: []string{`{"n":0}`, `{"n":0}`},
		},
		"lookup": {
			operators: lookUp + `{n: "int(right.credit) % int(left.qty)"}}}`,
			kind:      failedrow.Joined, row: `"right":{"credit":7}}`, rest: remainders,
		},
		"encoding of a joined row": {
			operators: lookUp + `{n: "20.0 / float(left.qty)"}}}`,
			kind:      failedrow.Joined, row: `the row is {"n":"Infinity"}`, rest: []string{`{"n":5}`, `{"n":4}`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := c.run(t, "fail")
			if !errors.As(err, new(*task.RecordError)) || !strings.Contains(err.Error(), c.row) {
				t.Fatalf("got %v, want a record error with %s", err, c.row)
			}
			row := failedrow.Of(err)
			if row.Kind != c.kind {
				t.Errorf("the row has the kind %d, want %d: %v", row.Kind, c.kind, err)
			}
			if hidden := redact.Error(err); strings.Contains(hidden, "the row is") || strings.Contains(hidden, "key ann") {
				t.Errorf("a client without authorization sees the row: %s", hidden)
			}

			job, err := c.run(t, "drop")
			must(t, err)
			var got []string
			for _, r := range job.Output("out") {
				got = append(got, string(r.Value))
			}
			if !slices.Equal(got, c.rest) {
				t.Errorf("with on_error: drop, the results are %s, want %s", got, c.rest)
			}
		})
	}
}

// Whichever side arrives last, the policy of the table applies.
func TestConstantsTakeThePolicyOfTheirTable(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", totals+`CREATE TABLE e (id INT, n INT)
		WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json', 'weir.on_error' = 'drop');
		INSERT INTO copies SELECT m / n FROM e JOIN (VALUES (1, 6), (2, 8)) AS c (id, m) USING (id)`))
	must(t, err)

	plan := job.Plan()
	i := slices.IndexFunc(plan.Steps, func(s topology.Step) bool { return s.Name == "copies-select" })
	policies := []topology.Policy{plan.Steps[i].Rejection(-1).Policy}
	for source := range plan.Sources {
		if slices.Contains(plan.Downstream(plan.Sources[source].Out...), i) {
			policies = append(policies, plan.Steps[i].Rejection(int32(source)).Policy)
		}
	}
	if want := slices.Repeat([]topology.Policy{topology.Drop}, 3); !slices.Equal(policies, want) {
		t.Errorf("the policies for no source, the table and the constants are %v, want %v", policies, want)
	}

	// Instances of earlier releases must find the same plan.
	for _, chain := range plan.Describe().Chains {
		for _, step := range chain.Steps {
			if len(step.Rejects) > 1 {
				t.Errorf("step %s describes the policies %v, want only that of e", step.Name, step.Rejects)
			}
		}
	}
}

// A query may read only the id of the product, which must not look like that of the order.
func TestAFailedRowNamesTheTableOfEachColumn(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", totals+`CREATE TABLE e (id INT, n INT, product INT)
		WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json');
		CREATE VIEW products AS SELECT product AS id, 6 AS price FROM e;
		INSERT INTO copies SELECT price / o.n FROM e o JOIN products ON o.product = products.id
		JOIN (SELECT product AS code FROM e) ON code = o.product`))
	must(t, err)
	_, err = job.Append("e", record.Record{Value: []byte(`{"id":1,"n":0,"product":2}`)})
	must(t, err)

	got := fmt.Sprint(job.Finish(t.Context()))
	for _, want := range []string{`"o.n":0`, `"products.price":6`, `"code":2`} {
		if !strings.Contains(got, want) {
			t.Errorf("expected %s in %s", want, got)
		}
	}
}

func TestAFailedRowHasNoGeneratedAlias(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", totals+`CREATE TABLE e (id INT, n INT, m INT)
		WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json');
		INSERT INTO copies SELECT id FROM e o WHERE EXISTS (SELECT * FROM e WHERE id = o.id AND m / o.n > 1)`))
	must(t, err)
	_, err = job.Append("e", record.Record{Value: []byte(`{"id":1,"n":0,"m":2}`)})
	must(t, err)

	if got := fmt.Sprint(job.Finish(t.Context())); !strings.Contains(got, `"m":2`) {
		t.Errorf(`expected "m":2 in %s`, got)
	}
}

func TestAFailedRowTellsEqualColumnNamesApart(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", totals+`CREATE TABLE e (id INT, n INT, note STRING)
		WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json');
		INSERT INTO copies SELECT CHAR_LENGTH(a.note) / (a.n - b.n) FROM e a JOIN e b ON a.id = b.id`))
	must(t, err)
	_, err = job.Append("e", record.Record{Value: []byte(`{"id":1,"n":2,"note":"\u202e"}`)})
	must(t, err)

	got := fmt.Sprint(job.Finish(t.Context()))
	for _, want := range []string{`"a.n":2`, `"b.n":2`, `"a.note":"\u202e"`, "'drop' for e ("} {
		if !strings.Contains(got, want) {
			t.Errorf("expected %s in %s", want, got)
		}
	}
}
