//go:build bench && linux

package network

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/programs"
)

const partitions = 6

// script takes the name of the job and the URL of the database. A row of the database has passed
// the input, a commit and the topic of its sink.
const script = `SET 'pipeline.name' = '%[1]s';
SET 'parallelism.default' = '1';
SET 'table.exec.state.ttl' = '0';
CREATE TABLE events (id BIGINT) WITH ('connector' = 'kafka', 'topic' = '%[1]s-events', 'format' = 'json');
CREATE TABLE copies (id BIGINT) WITH ('connector' = 'jdbc', 'url' = '%[2]s', 'table-name' = 'copies');
INSERT INTO copies SELECT id FROM events;
CREATE MATERIALIZED VIEW totals WITH ('topic' = '%[1]s-totals') AS
SELECT MOD(id, 30) AS k, COUNT(*) AS n FROM events GROUP BY MOD(id, 30);
`

type member struct {
	name, http, peer string
	group            int
	process          *instance.Instance
}

func (m *member) status() (jobstatus.Status, error) {
	return admin.Fetch(context.Background(), &http.Client{Timeout: 10 * time.Second}, "http://"+m.http)
}

type job struct {
	t        *testing.T
	name     string
	kafka    *kafkatest.Cluster
	database postgrestest.Database
	// members has the coordinator first, after awaitAllWorking.
	members []*member
	// written has the time of each record, by its ID.
	written []time.Time
}

func startJob(t *testing.T, kafka *kafkatest.Cluster, database postgrestest.Database) *job {
	j := &job{t: t, name: strings.ReplaceAll(filepath.Base(t.Name()), "_", "-"), kafka: kafka, database: database}
	kafka.CreateExactTopic(j.name+"-events", partitions)
	kafka.CreateExactTopic(j.name+"-copies", partitions)
	kafka.CreateExactTopic(j.name+"-totals", partitions, "cleanup.policy=compact")
	database.Query("CREATE TABLE copies (id bigint, at bigint DEFAULT extract(epoch FROM clock_timestamp()) * 1000)")
	file := filepath.Join(t.TempDir(), "job.sql")
	must(t, os.WriteFile(file, fmt.Appendf(nil, script, j.name, database.URL()), 0o600))

	var peers []string
	for i := range 3 {
		m := &member{name: fmt.Sprint("weir-", i), http: ports.Free(t), peer: ports.Free(t), group: 61000 + i}
		j.members = append(j.members, m)
		peers = append(peers, m.peer)
	}

	for _, m := range j.members {
		env := []string{
			"WEIR__KAFKA__BROKERS=" + strings.Join(kafka.Brokers(), ","), "WEIR__HTTP__LISTEN=" + m.http,
			"WEIR__CHECKPOINT__STORE=kafka://" + j.name + "-weir-checkpoints", "WEIR__STATE__DIR=" + t.TempDir(),
			"WEIR__CLUSTER__ID=" + m.name, "WEIR__CLUSTER__LISTEN=" + m.peer, "WEIR__CLUSTER__ADVERTISE=" + m.peer,
			"WEIR__CLUSTER__DIR=" + t.TempDir(), "WEIR__CLUSTER__PEERS=" + strings.Join(peers, ","),
		}
		m.process = programs.Start(t, m.name, env,
			"setpriv", "--regid", strconv.Itoa(m.group), "--keep-groups", os.Getenv("WEIR"), "run", file)
	}
	return j
}

func (j *job) awaitAllWorking() {
	programs.Until(j.t, "three workers", func() error {
		s, err := j.members[0].status()
		if err != nil || workers(s) != len(j.members) {
			return errors.Join(err, fmt.Errorf("the members are %+v", s.Members))
		}

		i := slices.IndexFunc(j.members, func(m *member) bool { return m.name == s.Members[0].Instance })
		j.members[0], j.members[i] = j.members[i], j.members[0]
		return s.Ready(5 * time.Second)
	})
}

func workers(s jobstatus.Status) (n int) {
	for _, m := range s.Members {
		if len(m.Subtasks) > 0 {
			n++
		}
	}
	return n
}

// feed writes to each partition twice a second.
func (j *job) feed(d time.Duration) {
	for began := time.Now(); time.Since(began) < d; time.Sleep(time.Second / 2) {
		var records []kafkatest.Record
		for p := range int32(partitions) {
			records = append(records, kafkatest.Record{Partition: p, Value: fmt.Appendf(nil, `{"id":%d}`, len(j.written))})
			j.written = append(j.written, time.Now())
		}
		j.kafka.Produce(j.name+"-events", records...)
	}
}

// awaitRows waits until the database has each record once.
func (j *job) awaitRows() {
	j.database.Await("SELECT count(*), count(DISTINCT id) FROM copies", fmt.Sprintf("%d|%[1]d", len(j.written)))
}

// longestWait returns the longest time from a record to its row, beginning with the ID first.
func (j *job) longestWait(first int) (longest time.Duration) {
	for id, text := range j.database.Query("SELECT at FROM copies ORDER BY id") {
		at, err := strconv.ParseInt(text, 10, 64)
		must(j.t, err)
		if id >= first {
			longest = max(longest, time.UnixMilli(at).Sub(j.written[id]))
		}
	}
	return longest
}
