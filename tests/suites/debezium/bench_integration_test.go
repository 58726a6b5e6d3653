//go:build integration

package debezium

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

const (
	upsertPartitions = 2
	upsertRows       = 300_000
	upsertTable      = "DROP TABLE IF EXISTS upserts; CREATE TABLE upserts (id bigint PRIMARY KEY, " +
		"customer text, round bigint)"
)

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

const jdbcProperties = `name=upserts
connector.class=io.debezium.connector.jdbc.JdbcSinkConnector
connection.url=jdbc:postgresql://127.0.0.1:%s/postgres?reWriteBatchedInserts=%t
connection.username=postgres
connection.password=unused
topics=%s
tasks.max=%d
collection.name.format=upserts
insert.mode=upsert
primary.key.mode=record_value
primary.key.fields=id
batch.size=%[5]d
consumer.override.max.poll.records=%[5]d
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
	b.Setenv("WEIR_JDBC_SINK", "1")
	u := upserts{db: postgrestest.Start(b), kafka: kafkatest.Start(b)}
	systems := map[string]func(*testing.B){"weir": u.startWeir, "jdbc": u.startJDBC, "tuned-jdbc": u.startTunedJDBC}
	for name, start := range systems {
		b.Run(name, func(b *testing.B) {
			u.db.Query(upsertTable)
			u.topic = u.kafka.CreateTopic(name, upsertPartitions)
			start(b)
			u.runRound(b)
			u.runRound(b)
			for b.Loop() {
				u.runRound(b)
			}
			b.ReportMetric(float64(b.N*upsertRows)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}

// BenchmarkUpsertsInTheServer gives the limit for BenchmarkUpserts. The database makes up the same rows
// by itself, with a connection for each partition.
func BenchmarkUpsertsInTheServer(b *testing.B) {
	const batch = 10_000 * upsertPartitions
	const upsert = `INSERT INTO upserts SELECT id, 'customer-' || id, 1 FROM generate_series(%d, %d, %d) AS id
		ON CONFLICT (id) DO UPDATE SET customer = excluded.customer, round = excluded.round`
	db := postgrestest.Start(b)
	db.Query(upsertTable)
	round := func() {
		var partitions errgroup.Group
		for p := range upsertPartitions {
			conn := db.Connect()
			partitions.Go(func() (err error) {
				for from := p; from < upsertRows && err == nil; from += batch {
					err = conn.Exec(b.Context(), fmt.Sprintf(upsert, from, from+batch-1, upsertPartitions)).Close()
				}
				return err
			})
		}
		check(b, partitions.Wait())
	}
	round()
	round()
	for b.Loop() {
		round()
	}
	b.ReportMetric(float64(b.N*upsertRows)/b.Elapsed().Seconds(), "rows/s")
}

type upserts struct {
	db    *postgrestest.Server
	kafka *kafkatest.Cluster
	topic string
	round int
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

// startJDBC uses the connector's defaults.
func (u *upserts) startJDBC(b *testing.B) {
	connect(b, u.brokers(), fmt.Sprintf(jdbcProperties, u.db.Port, false, u.topic, upsertPartitions, 500))
}

// startTunedJDBC uses larger batches, and lets the driver merge their statements.
func (u *upserts) startTunedJDBC(b *testing.B) {
	connect(b, u.brokers(), fmt.Sprintf(jdbcProperties, u.db.Port, true, u.topic, upsertPartitions, 5000))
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
