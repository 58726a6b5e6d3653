//go:build bench

package features

import (
	"fmt"
	"strings"
)

// scriptSections has the commands that work on a script and need no input.
func scriptSections() []section {
	return []section{
		{unit: "result", size: 80, rows: []row{
			{"validate", ownSmallSize, 1.5, func(x trial) float64 {
				return x.seconds(x.weir("validate", x.longScript(x.n), "--offline"))
			}},
			{"plan", ownSmallSize, 1.5, func(x trial) float64 {
				partitions := "orders=4,buyers=4," + repeated(x.n, ",", "report%d=4")
				return x.seconds(x.weir("plan", x.longScript(x.n), "--partitions", partitions))
			}},
			{"plan_against", ownSmallSize, 1.25, func(x trial) float64 {
				plan := x.weir("plan", x.longScript(x.n), "--against", x.longScript(x.n-1))
				plan.otherStatus = 3 // the added result needs a rebuild
				return x.seconds(plan)
			}},
		}},
		{unit: "result", size: 40, rows: []row{
			{"test_long", ownSmallSize, 1.5, func(x trial) float64 { return x.test(suite{results: x.n, tests: 1, inputs: 3}) }},
		}},
		{unit: "test", size: 20, rows: []row{
			{"test_many", ownSmallSize, 1.5, func(x trial) float64 { return x.test(suite{results: 5, tests: x.n, inputs: 3}) }},
		}},
		{unit: "input", size: 1000, rows: []row{
			{"test_records", ownSmallSize, 1.5, func(x trial) float64 {
				return x.test(suite{results: 1, tests: 1, inputs: x.n})
			}},
		}},
		{unit: "input", size: 100, rows: []row{
			{"test_crash", ownSmallSize, 1.5, func(x trial) float64 {
				return x.test(suite{results: 1, tests: 1, inputs: x.n}, "--crash")
			}},
		}},
	}
}

// report filters, groups and joins through three views. @ stands for its number.
var report = `
CREATE VIEW priced@ AS SELECT *, UPPER(email) AS contact, total * rate - @ AS amount FROM src
  WHERE epoch > @ AND quantity <> MOD(@, 8);
CREATE VIEW grouped@ AS SELECT customer, status, SUM(amount) AS amount, MIN(contact) AS contact, COUNT(*) AS orders
  FROM priced@ GROUP BY customer, status;
CREATE VIEW joined@ AS SELECT g.*, b.currency FROM grouped@ g LEFT JOIN buyers b ON g.customer = b.id;
` + createTable("report@", `customer BIGINT, status STRING, amount DECIMAL(38,8), contact STRING, orders BIGINT,
  currency STRING, PRIMARY KEY (customer, status) NOT ENFORCED`, upsertOptions("report@")) + `
INSERT INTO report@ SELECT * FROM joined@;
`

// longScript returns a file with some reports over the same two tables.
func (x trial) longScript(results int) string {
	var script strings.Builder
	script.WriteString("SET 'pipeline.name' = 'reports';\nSET 'table.exec.state.ttl' = '0';\n" +
		createTable("src", allColumns.declared(), kafkaOptions("orders", asJSON)) +
		createTable("buyers", flatColumns.declared()+keyByID, kafkaOptions("buyers", "'format' = 'debezium-json'")))
	for i := range results {
		script.WriteString(strings.ReplaceAll(report, "@", fmt.Sprint(i)))
	}
	return x.writeFile("reports.sql", script.String())
}

// suite is the size of a test file: the results of its script, its tests, and the inputs of each.
type suite struct{ results, tests, inputs int }

// test lets a first run of weir test write the expectations, and measures a second one.
func (x trial) test(s suite, flags ...string) float64 {
	var inputs strings.Builder
	for id := range s.inputs {
		fmt.Fprintf(&inputs, "        - value: %s\n", flatOrders.value(id))
	}
	var file strings.Builder
	fmt.Fprintf(&file, "pipeline: %s\ntests:\n", x.longScript(s.results))
	for i := range s.tests {
		fmt.Fprintf(&file, "  - name: case %d\n    inputs:\n      src:\n%s    expect: {}\n", i, &inputs)
	}

	path := x.writeFile("reports_test.yaml", file.String())
	x.seconds(x.weir("test", path, "--update"))
	return x.seconds(x.weir(append([]string{"test", path}, flags...)...))
}
