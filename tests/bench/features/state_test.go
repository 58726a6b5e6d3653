//go:build bench

package features

import (
	"net"
	"strings"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

// stateSections has the steps with state, and the user's own functions. Each row without a bound
// stores as much as the rows after it, with plain SQL.
func stateSections(records int) []section {
	const (
		lowered  = "CREATE FUNCTION lowered(text STRING) RETURNS STRING "
		lowering = "SELECT id, lowered(email) AS email FROM src"

		numbered  = "CREATE FUNCTION numbered(input TABLE) RETURNS TABLE (n BIGINT) "
		numbering = "SELECT * FROM numbered(TABLE (SELECT id, customer, email FROM src) PARTITION BY customer)"
	)
	return []section{{unit: "record", size: records, rows: []row{
		{"last_row", "", 0, func(x trial) float64 { return x.lastRows() }},
		// The state is the same, and only its checkpoints go elsewhere.
		{"kafka_store", "last_row", 1.5, func(x trial) float64 {
			return x.lastRows("WEIR__CHECKPOINT__STORE=kafka://" + x.uniqueName())
		}},
		{"from_changelog", "last_row", 1.5, fromChangelog},
		// Both rows decode each change, store its row, and write all columns.
		{"to_changelog", "debezium_json", 1.5, func(x trial) float64 {
			return x.run(job{tables: x.changeTable(), query: "SELECT * FROM TO_CHANGELOG(input => TABLE src)"}).seconds
		}},

		{"sort_by_time", "", 0, inEventTime(everything + " ORDER BY placed")},
		// A row waits twice: for the watermark, and then for its own time.
		{"delay_held", "sort_by_time", 2.5, inEventTime(`SELECT * FROM DELAY(
			input => TABLE (SELECT *, placed + INTERVAL '1' DAY AS due FROM src) PARTITION BY customer,
			until => DESCRIPTOR(due), on_time => DESCRIPTOR(placed))`)},
		// Each time has passed, so the step partitions the rows and stores none.
		{"delay_passed", "json_flat", 2.5, func(x trial) float64 {
			return x.run(job{tables: x.source(flatColumns.declared()), query: `
				SELECT * FROM DELAY(input => TABLE src PARTITION BY customer, until => DESCRIPTOR(placed))`}).seconds
		}},

		{"daily_sum", "", 0, daily("SUM(total)")},
		// A window keeps each different value in order, instead of one sum.
		{"daily_median", "daily_sum", 3, daily("MEDIAN(total)")},

		{"udf_go", "filter", 3, inGo(lowered, lowering)},
		{"udf_python", "filter", 15, inPython(lowered, "/lowered", lowering)},
		// The call also partitions the rows, and reads and writes a state.
		{"table_function_go", "udf_go", 2, inGo(numbered, numbering)},
		{"table_function_python", "udf_python", 3, inPython(numbered, "/numbered", numbering)},
	}}}
}

func (x trial) lastRows(env ...string) float64 {
	query := "SELECT " + flatColumns.names() + ` FROM (
		SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY PROCTIME() DESC) AS place FROM src) WHERE place = 1`
	return x.run(job{query: query, columns: flatColumns.declared() + keyByID, env: env}).seconds
}

func fromChangelog(x trial) float64 {
	query := `SELECT * FROM FROM_CHANGELOG(
		input => TABLE (SELECT ` + flatColumns.names() + `, status AS code FROM src) PARTITION BY id, op => DESCRIPTOR(code),
		op_mapping => MAP['` + statuses[0] + `', 'INSERT', '` + strings.Join(statuses[1:], ", ") + `', 'UPDATE_AFTER'])`
	return x.run(job{query: query, columns: flatColumns.declared() + keyByID}).seconds
}

func (x trial) timedSource() string {
	return x.source(flatColumns.declared() + ", WATERMARK FOR placed AS placed - INTERVAL '1' HOUR")
}

func inEventTime(query string) measure {
	return func(x trial) float64 { return x.run(job{tables: x.timedSource(), query: query}).seconds }
}

func daily(aggregate string) measure {
	return func(x trial) float64 {
		return x.run(job{
			tables: x.timedSource(), results: (x.n + ordersPerDay - 1) / ordersPerDay,
			query: "SELECT window_start, " + aggregate + ` AS amount
				FROM TUMBLE(TABLE src, DESCRIPTOR(placed), INTERVAL '1' DAY) GROUP BY window_start, window_end`,
		}).seconds
	}
}

// inGo measures a query that calls a function of the command functions.
func inGo(declaration, query string) measure {
	return func(x trial) float64 {
		if system() != "weir" {
			x.t.Skip("a function in Go needs the working tree")
		}
		return x.run(job{
			tables: x.source(allColumns.declared()) + declaration + "LANGUAGE GO;\n", query: query,
			program: programs.Build(x.t, "tests/bench/features/functions"),
		}).seconds
	}
}

// inPython measures a query that calls a function of service.py.
func inPython(declaration, path, query string) measure {
	return func(x trial) float64 {
		listen := ports.Free(x.t)
		_, port, err := net.SplitHostPort(listen)
		must(x.t, err)
		service := programs.Start(x.t, "the service", []string{"PYTHONPATH=" + testrun.File("sdk/python")},
			"python3", "functions/service.py", port)
		programs.Until(x.t, "a running service", func() error {
			programs.WantRunning(x.t, service)
			_, _, err := x.get("http://" + listen)
			return err
		})

		tables := x.source(allColumns.declared()) + declaration + "WITH ('url' = 'http://" + listen + path + "');\n"
		return x.runWith(processMeter(service.Pid()), job{tables: tables, query: query}).seconds
	}
}
