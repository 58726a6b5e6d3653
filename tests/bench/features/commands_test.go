//go:build bench

package features

import (
	"fmt"
	"time"
)

const (
	// These queries have a verb for their table.
	groupedQuery = "SELECT channel, status, SUM(total) AS total, COUNT(*) AS orders FROM %s GROUP BY channel, status"
	topTenQuery  = "SELECT id, email, total FROM %s ORDER BY total DESC, id LIMIT 10"
)

func commandSections(records int) []section {
	groups := len(channels) * len(statuses)
	jsonFile := func(x trial) string { return x.fileOf(orders) }
	data := section{
		unit: "record", size: records,
		rows: []row{
			{"sql_json", "DuckDB groups JSON", 2, queryingFile(groupedQuery, jsonFile, groups)},
			{"sql_csv", "DuckDB groups CSV", 4, queryingFile(groupedQuery, trial.csvFile, groups)},
			{"sql_top", "DuckDB sorts JSON", 4, queryingFile(topTenQuery, jsonFile, 10)},
			{"sql_export", "DuckDB to JSON", 2, func(x trial) float64 {
				return queryingFile("SELECT * FROM %s", jsonFile, x.n)(x)
			}},
			{"sql_topic", "filter", 6, func(x trial) float64 {
				return x.printing(groups, x.sql(fmt.Sprintf(groupedQuery, "`"+x.topicOf(orders)+"`"), "--brokers", x.broker))
			}},
			{"tail", "filter", 4, func(x trial) float64 {
				return x.printing(x.n, x.weir("tail", x.topicOf(orders), "--from", "earliest", "-o", "json"))
			}},
			{"produce", "Python producer", 2, func(x trial) float64 {
				out := x.newTopic()
				seconds := x.seconds(x.weir("produce", out, "--input", x.fileOf(orders)))
				x.wantRecords(out, x.n)
				return seconds
			}},
			{"dev", "filter", 12, func(x trial) float64 {
				return x.printing(x.n, x.idleFilter().on(x.weir("dev", "--within", "1h", "--input", "src="+x.fileOf(orders))))
			}},
		},
		tools: map[string]measure{
			"DuckDB groups JSON": duckDBQuerying(groupedQuery, jsonFile),
			"DuckDB groups CSV":  duckDBQuerying(groupedQuery, trial.csvFile),
			"DuckDB sorts JSON":  duckDBQuerying(topTenQuery, jsonFile),
			"Python producer":    func(x trial) float64 { return x.kafkaClient("produce", x.fileOf(orders)) },
		},
	}

	starts := section{
		unit: "start", size: 20,
		rows: []row{{"start", "Python's start", 7, func(x trial) float64 { return x.repeat(x.weir("version")) }}},
		tools: map[string]measure{"Python's start": func(x trial) float64 {
			// The name python3 may be that of a script which starts the interpreter.
			_, path := x.execute(command{args: []string{"python3", "-c", "import sys; print(sys.executable, end='')"}})
			return x.repeat(command{args: []string{string(path), "-I", "-S", "-c", "pass"}})
		}},
	}
	return []section{data, starts, {unit: "second", size: 10, rows: []row{{"idle", "", 0, idling}}}}
}

func (x trial) sql(query string, flags ...string) command {
	return x.weir(append([]string{"sql", query, "--final", "-o", "jsonl"}, flags...)...)
}

func queryingFile(query string, file func(trial) string, results int) measure {
	return func(x trial) float64 {
		return x.printing(results, x.sql(fmt.Sprintf(query, "orders"), "--input", "orders="+file(x)))
	}
}

// duckDBQuerying lets DuckDB find the types of the columns, as weir sql must.
func duckDBQuerying(query string, file func(trial) string) measure {
	return func(x trial) float64 { return x.duckDB(fmt.Sprintf(query, "'"+file(x)+"'")) }
}

// repeat runs a command once for each unit.
func (x trial) repeat(c command) (seconds float64) {
	for range x.n {
		seconds += x.seconds(c)
	}
	return seconds
}

// idleFilter prepares the job of the row filter, on an empty topic.
func (x trial) idleFilter() deployment {
	return x.prepare(job{tables: x.withSize(0).source(allColumns.declared()), query: threeFields})
}

func idling(x trial) float64 {
	job := x.start(x.idleFilter())
	defer job.stop()
	x.await(job, "/readyz")
	return job.meter.during(func() { time.Sleep(time.Duration(x.n) * time.Second) })
}
