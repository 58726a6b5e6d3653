//go:build bench

package features

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

const (
	asJSON    = "'format' = 'json'"
	compacted = "cleanup.policy=compact"
	keyByID   = ", PRIMARY KEY (id) NOT ENFORCED"

	// threeFields is the query of the row filter, which passes each order.
	threeFields = "SELECT id, status, total FROM src WHERE total > 0"
	everything  = "SELECT * FROM src"
)

func kafkaOptions(topic, format string) string {
	return fmt.Sprintf("'connector' = 'kafka', 'topic' = '%s', 'scan.startup.mode' = 'earliest-offset', %s", topic, format)
}

func upsertOptions(topic string) string {
	return "'connector' = 'upsert-kafka', 'topic' = '" + topic + "', 'key.format' = 'json', 'value.format' = 'json'"
}

func createTable(name, columns, options string) string {
	return fmt.Sprintf("CREATE TABLE %s (%s) WITH (%s);\n", name, columns, options)
}

// source declares the table src over the JSON orders, with some of their columns.
func (x trial) source(columns string) string {
	return createTable("src", columns, kafkaOptions(x.topicOf(orders), asJSON))
}

// job is a script that writes the result of one query to the table dst, through a topic.
type job struct {
	// tables declares what the query reads. The default is src with all columns of the orders.
	tables string
	query  string
	// columns are those of dst. The default is those of the query.
	columns string
	// format is that of dst, JSON by default. If dst has a primary key, it is an upsert topic.
	format string
	// destination has the options of a dst that is not a Kafka table, except its topic.
	destination string
	// results is the number of records that the job must write. The default is one for each unit.
	results int

	// program replaces the measured binary, and env has further settings.
	program string
	env     []string
}

// deployment is a job with its own name, directories and output topic.
type deployment struct {
	file, topic string
	env         []string
}

// deploy prepares a script. It does not start the job.
func (x trial) deploy(script string) deployment {
	settings := fmt.Sprintf("SET 'pipeline.name' = '%s';\nSET 'table.exec.state.ttl' = '0';\n", x.uniqueName())
	return deployment{file: x.writeFile("job.sql", settings+script), env: []string{
		"WEIR__PARALLELISM=1", "WEIR__STATE__DIR=" + x.scope().TempDir(),
		"WEIR__CHECKPOINT__STORE=file://" + x.scope().TempDir(),
	}}
}

// on returns a command that has the settings and the file of d.
func (d deployment) on(c command) command {
	c.args, c.env = append(c.args, d.file), d.env
	return c
}

// prepare creates the output topic of a job, and deploys its script.
func (x trial) prepare(j job) deployment {
	if j.tables == "" {
		j.tables = x.source(allColumns.declared())
	}
	var topic, options string
	if strings.Contains(j.columns, "PRIMARY KEY") {
		topic = x.newTopic(compacted)
		options = upsertOptions(topic)
	} else {
		topic = x.newTopic()
		options = kafkaOptions(topic, cmp.Or(j.format, asJSON))
	}
	if j.destination != "" {
		options = "'topic' = '" + topic + "', " + j.destination
	}

	sink := "CREATE TABLE dst WITH (" + options + ") AS "
	if j.columns != "" {
		sink = createTable("dst", j.columns, options) + "INSERT INTO dst "
	}
	d := x.deploy(j.tables + sink + j.query + ";\n")
	d.topic, d.env = topic, append(d.env, j.env...)
	return d
}

// finished is a job that has reached the end of its input.
type finished struct {
	deployment
	seconds float64
}

// runWith runs a job to the end of its input, and counts its results.
func (x trial) runWith(m meter, j job) finished {
	d := x.prepare(j)
	run := d.on(x.weir("run", "--until", "end"))
	run.args[0] = cmp.Or(j.program, run.args[0])
	seconds := m(func() float64 { return x.seconds(run) })
	x.wantRecords(d.topic, cmp.Or(j.results, x.n))
	return finished{d, seconds}
}

func (x trial) run(j job) finished { return x.runWith(noServer, j) }

// selecting measures a query of the orders, whose results are JSON.
func selecting(query string) measure {
	return func(x trial) float64 { return x.run(job{query: query}).seconds }
}

// running is a job that runs until it is stopped.
type running struct {
	deployment
	process *driver.Process
	meter   meter
	address string
}

// start starts a job, with an HTTP address of its own.
func (x trial) start(d deployment) running {
	listen := ports.Free(x.t)
	d.env = append(slices.Clip(d.env), "WEIR__HTTP__LISTEN="+listen)
	process := x.binary.Start(x.scope(), x.broker, d.file, append(x.commonEnv(), d.env...)...)
	return running{deployment: d, process: process, meter: meterOf(process.CPUSeconds), address: listen}
}

func (r running) stop() { driver.Stop(r.process) }

// wantRunning fails the test if the job has ended, as CPUSeconds does.
func (r running) wantRunning() { r.process.CPUSeconds() }

// await waits until a job answers a request with the status 200.
func (x trial) await(job running, path string) {
	programs.Until(x.t, path, func() error {
		job.wantRunning()
		status, reply, err := x.get("http://" + job.address + path)
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("status %d: %s", status, reply)
		}
		return err
	})
}
