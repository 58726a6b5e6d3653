//go:build integration

package debezium

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

const (
	upsertPartitions = 2
	upsertRows       = 300_000
	upsertTable      = "DROP TABLE IF EXISTS upserts; CREATE TABLE upserts (id bigint PRIMARY KEY, " +
		"customer text, round bigint)"
)

// upsertPipeline takes the section of the database.
const upsertPipeline = `version: 1
job: ${TOPIC}
http: {listen: "off"}
checkpoint: {interval: 200ms, store: "file://${DIR}/checkpoints"}
state: {dir: "${DIR}/state"}
kafka: {brokers: "${BROKERS}"}
sources:
  in: {topic: "${TOPIC}", format: json, envelope: connect}
sinks:
  out: {from: in, key: id, topic: "${TOPIC}.out", %s: {url: "${URL}", table: upserts, key: [id]}}
`

const jdbcProperties = `name=upserts
connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
connection.url=%s=%t
connection.username=%s
connection.password=unused
topics=%s
tasks.max=%d
collection.name.format=upserts
insert.mode=upsert
primary.key.mode=record_value
primary.key.fields=id
batch.size=%[6]d
consumer.override.max.poll.records=%[6]d
consumer.override.isolation.level=read_committed
`

// upsertValue has a schema, because the JDBC sink reads no record without one.
const upsertValue = `{"schema":{"type":"struct","fields":[{"type":"int64","field":"id"},` +
	`{"type":"string","field":"customer"},{"type":"int64","field":"round"}]},` +
	`"payload":{"id":%d,"customer":"customer-%[1]d","round":%d}}`

// BenchmarkUpserts compares weir run with Debezium's JDBC sink, from the same records in Kafka to the
// same table. Weir also writes its sink's topic and reads it back. Each round has every key once, so
// neither can merge updates. The first two rounds fill the table and warm the JVM.
//
// BENCH_BASELINE names another binary of Weir, which takes the place of the JDBC sink. BENCH_DELAY, such as
// 2ms, delays each response of the database, and leaves the JDBC sink out.
func BenchmarkUpserts(b *testing.B) {
	db := postgrestest.Start(b)
	u := upserts{
		db: db, section: "postgres", user: "postgres",
		jdbcURL: "jdbc:postgresql://127.0.0.1:" + db.Port + "/postgres?reWriteBatchedInserts",
	}
	u.compare(b)
}

// BenchmarkMySQL is BenchmarkUpserts for MySQL. The server has its default size for the redo log.
func BenchmarkMySQL(b *testing.B) {
	db := mysqltest.Start(b, mysqltest.MySQL, "--innodb-redo-log-capacity=100M")
	db.Query("CREATE USER sink IDENTIFIED BY 'unused'; GRANT ALL ON shop.* TO sink")
	u := upserts{
		db: db, section: "mysql", user: "sink",
		jdbcURL: "jdbc:mysql://127.0.0.1:" + db.Port +
			"/shop?sslMode=DISABLED&allowPublicKeyRetrieval=true&rewriteBatchedStatements",
	}
	u.compare(b)
}

func (u *upserts) compare(b *testing.B) {
	b.Setenv("WEIR_JDBC_SINK", "1")
	u.kafka = kafkatest.Start(b)
	u.url = u.db.URL()
	if delay := os.Getenv("BENCH_DELAY"); delay != "" {
		d, err := time.ParseDuration(delay)
		check(b, err)
		u.url = postgrestest.Delayed(b, u.url, d)
	}
	for _, s := range u.systems(b) {
		b.Run(s.name, func(b *testing.B) {
			u.db.Query(upsertTable)
			u.topic, u.weirPID = u.kafka.CreateTopic(s.name, upsertPartitions), 0
			s.start(b)
			u.runRound(b)
			u.runRound(b)
			for b.Loop() {
				u.runRound(b)
			}
			b.ReportMetric(float64(b.N*upsertRows)/b.Elapsed().Seconds(), "rows/s")
			if u.weirPID != 0 {
				reportPeakMemory(b, u.weirPID)
			}
		})
	}
}

type system struct {
	name  string
	start func(*testing.B)
}

// systems returns the writers to compare. Two binaries take turns, so that a drift of the machine shows.
func (u *upserts) systems(b *testing.B) []system {
	weirAt := func(name, binary string) system {
		return system{name, func(b *testing.B) { u.startWeir(b, binary) }}
	}
	weir := weirAt("weir", programs.BuildWeir(b))
	if binary := os.Getenv("BENCH_BASELINE"); binary != "" {
		baseline := weirAt("baseline", binary)
		return []system{baseline, weir, weir, baseline}
	}
	if os.Getenv("BENCH_DELAY") != "" {
		return []system{weir}
	}
	return []system{weir, {"jdbc", u.startJDBC}, {"tuned-jdbc", u.startTunedJDBC}}
}

// BenchmarkUpsertsInTheServer gives the limit for BenchmarkUpserts. The database makes up the same rows
// by itself. A table that gets whole checkpoints has one connection, and others have one for each partition.
func BenchmarkUpsertsInTheServer(b *testing.B) {
	db := postgrestest.Start(b)
	for _, connections := range []int{1, upsertPartitions} {
		b.Run(fmt.Sprint("connections=", connections), func(b *testing.B) {
			db.Query(upsertTable)
			upsertInTheServer(b, db, connections)
			upsertInTheServer(b, db, connections)
			for b.Loop() {
				upsertInTheServer(b, db, connections)
			}
			b.ReportMetric(float64(b.N*upsertRows)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}

func upsertInTheServer(b *testing.B, db *postgrestest.Server, connections int) {
	const upsert = `INSERT INTO upserts SELECT id, 'customer-' || id, 1 FROM generate_series(%d, %d, %d) AS id
		ON CONFLICT (id) DO UPDATE SET customer = excluded.customer, round = excluded.round`
	batch := 10_000 * connections
	var writers errgroup.Group
	for first := range connections {
		conn := db.Connect()
		writers.Go(func() (err error) {
			for from := first; from < upsertRows && err == nil; from += batch {
				err = conn.Exec(b.Context(), fmt.Sprintf(upsert, from, from+batch-1, connections)).Close()
			}
			return err
		})
	}
	check(b, writers.Wait())
}

type upserts struct {
	db interface {
		URL() string
		Query(statements string) []string
		Await(query string, want ...string)
	}
	// jdbcURL ends with the name of the parameter that lets the driver merge statements.
	section, user, jdbcURL string
	// url is the one that Weir gets.
	url     string
	weirPID int

	kafka *kafkatest.Cluster
	topic string
	round int
}

func (u *upserts) brokers() string { return strings.Join(u.kafka.Brokers(), ",") }

func (u *upserts) startWeir(b *testing.B, binary string) {
	dir := b.TempDir()
	file := filepath.Join(dir, "pipeline.yaml")
	check(b, os.WriteFile(file, fmt.Appendf(nil, upsertPipeline, u.section), 0o600))
	u.kafka.CreateExactTopic(u.topic+".out", upsertPartitions)
	env := []string{"TOPIC=" + u.topic, "DIR=" + dir, "BROKERS=" + u.brokers(), "URL=" + u.url}
	u.weirPID = programs.Start(b, "weir", env, binary, "run", file).Pid()
}

// reportPeakMemory reports the greatest resident size of a process, on Linux.
func reportPeakMemory(b *testing.B, pid int) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return
	}
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	_, err = fmt.Sscan(peak, &kib)
	check(b, err)
	b.ReportMetric(kib/1024, "peak-MiB")
}

// startJDBC uses the connector's defaults.
func (u *upserts) startJDBC(b *testing.B) {
	connect(b, u.brokers(), fmt.Sprintf(jdbcProperties, u.jdbcURL, false, u.user, u.topic, upsertPartitions, 500))
}

// startTunedJDBC uses larger batches, and lets the driver merge their statements.
func (u *upserts) startTunedJDBC(b *testing.B) {
	connect(b, u.brokers(), fmt.Sprintf(jdbcProperties, u.jdbcURL, true, u.user, u.topic, upsertPartitions, 5000))
}

// runRound measures from the commit of one transaction with all rows until the table has them.
func (u *upserts) runRound(b *testing.B) {
	b.StopTimer()
	u.round++
	records := make([]kafkatest.Record, upsertRows)
	for i := range records {
		records[i].Partition, records[i].Value = int32(i%upsertPartitions), fmt.Appendf(nil, upsertValue, i, u.round)
	}
	txn := u.kafka.Transactional(u.topic+".input").Begin().Write(u.topic, records...)
	b.StartTimer()
	txn.Commit()
	// Counting all rows is slow, so the wait for most of them looks only at the last.
	const count, last = "SELECT count(*) FROM upserts WHERE round = %d AND id >= %d", 100
	u.db.Await(fmt.Sprintf(count, u.round, upsertRows-last), strconv.Itoa(last))
	u.db.Await(fmt.Sprintf(count, u.round, 0), strconv.Itoa(upsertRows))
}
