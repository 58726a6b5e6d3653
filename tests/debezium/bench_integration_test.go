//go:build integration

package debezium

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

const upsertPartitions = 2

const upsertPipeline = `version: 1
job: ${TOPIC}
http: {listen: "off"}
checkpoint: {interval: 200ms, store: "file://${DIR}/checkpoints"}
state: {dir: "${DIR}/state"}
kafka: {brokers: "${BROKERS}"}
sources:
  in: {topic: "${TOPIC}", format: json, envelope: connect}
sinks:
  out: {from: in, key: id, topic: "${TOPIC}.out", postgres: {url: "${URL}", table: upserts, key: [id]}}
`

// The batches are ten times the default, and the driver may merge their statements.
const jdbcProperties = `name=upserts
connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
connection.url=jdbc:postgresql://127.0.0.1:%s/postgres?reWriteBatchedInserts=true
connection.username=postgres
connection.password=unused
topics=%s
tasks.max=%d
collection.name.format=upserts
insert.mode=upsert
primary.key.mode=record_value
primary.key.fields=id
batch.size=5000
consumer.override.max.poll.records=5000
consumer.override.isolation.level=read_committed
`

// upsertValue has a schema, because the JDBC sink reads no record without one.
const upsertValue = `{"schema":{"type":"struct","fields":[{"type":"int64","field":"id"},` +
	`{"type":"string","field":"customer"},{"type":"int64","field":"round"}]},` +
	`"payload":{"id":%d,"customer":"customer-%[1]d","round":%d}}`

// BenchmarkUpserts compares weir run with Debezium's JDBC sink, from the same records in Kafka to the
// same table. Weir also writes its sink's topic and reads it back. Each round has every key once, so
// neither can merge updates. The first two rounds fill the table and warm the JVM.
func BenchmarkUpserts(b *testing.B) {
	const rows = 300_000
	b.Setenv("WEIR_JDBC_SINK", "1")
	u := upserts{db: postgrestest.Start(b), kafka: kafkatest.Start(b), rows: rows}
	for name, start := range map[string]func(*testing.B){"weir": u.startWeir, "jdbc": u.startJDBC} {
		b.Run(name, func(b *testing.B) {
			u.db.Query("DROP TABLE IF EXISTS upserts; CREATE TABLE upserts (id bigint PRIMARY KEY, customer text, round bigint)")
			u.topic = u.kafka.CreateTopic(name, upsertPartitions)
			start(b)
			u.runRound(b)
			u.runRound(b)
			for b.Loop() {
				u.runRound(b)
			}
			b.ReportMetric(float64(b.N*rows)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}

type upserts struct {
	db          *postgrestest.Server
	kafka       *kafkatest.Cluster
	topic       string
	rows, round int
}

func (u *upserts) brokers() string { return strings.Join(u.kafka.Brokers(), ",") }

func (u *upserts) startWeir(b *testing.B) {
	dir := b.TempDir()
	file := filepath.Join(dir, "pipeline.yaml")
	check(b, os.WriteFile(file, []byte(upsertPipeline), 0o600))
	u.kafka.CreateExactTopic(u.topic+".out", upsertPartitions)
	env := []string{"TOPIC=" + u.topic, "DIR=" + dir, "BROKERS=" + u.brokers(), "URL=" + u.db.URL()}
	programs.Start(b, "weir", env, programs.BuildWeir(b), "run", file)
}

func (u *upserts) startJDBC(b *testing.B) {
	connect(b, u.brokers(), fmt.Sprintf(jdbcProperties, u.db.Port, u.topic, upsertPartitions))
}

// runRound measures from the commit of one transaction with all rows until the table has them.
func (u *upserts) runRound(b *testing.B) {
	b.StopTimer()
	u.round++
	records := make([]kafkatest.Record, u.rows)
	for i := range records {
		records[i].Partition, records[i].Value = int32(i%upsertPartitions), fmt.Appendf(nil, upsertValue, i, u.round)
	}
	txn := u.kafka.Transactional(u.topic+".input").Begin().Write(u.topic, records...)
	b.StartTimer()
	txn.Commit()
	// Counting all rows is slow, so the wait for most of them looks only at the last.
	const count, last = "SELECT count(*) FROM upserts WHERE round = %d AND id >= %d", 100
	u.db.Await(fmt.Sprintf(count, u.round, u.rows-last), strconv.Itoa(last))
	u.db.Await(fmt.Sprintf(count, u.round, 0), strconv.Itoa(u.rows))
}
