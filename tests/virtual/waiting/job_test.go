package waiting

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/topology"
)

const declarations = `SET 'pipeline.name' = 'job'; SET 'parallelism.default' = '2';
SET 'weir.kafka.brokers' = 'BROKERS'; SET 'weir.state.dir' = 'DIR/state';
SET 'weir.checkpoint.store' = 'file://DIR/store';
CREATE FUNCTION twice(x INT) RETURNS INT WITH ('url' = 'URL'POLICY);
CREATE FUNCTION doubled(x INT) RETURNS INT WITH ('url' = 'URL');
CREATE TABLE asks (id INT, x INT, note STRING, tags ARRAY<INT>, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH (KAFKA, 'topic' = 'asks');
CREATE TABLE answers (id INT, y INT, note STRING) WITH (KAFKA, 'topic' = 'answers');
CREATE TABLE copies (id INT) WITH (KAFKA, 'topic' = 'copies');
`

const partitions = 2

// job runs statements over the tables of declarations on kfake.
type job struct {
	t        *testing.T
	kafka    *kafkatest.FakeCluster
	function *function
	dir      string
	// policy has further options of the function twice.
	policy   string
	verbs    *topology.Registry
	settings sidecar.Settings
	running  *rig.Instance
	produced int
}

func newJob(t *testing.T) *job {
	j := &job{t: t, kafka: kafkatest.Fake(t), function: serveFunction(t), dir: t.TempDir()}
	for _, topic := range []string{"asks", "answers", "copies", "dead"} {
		j.kafka.CreateExactTopic(topic, partitions)
	}
	return j
}

func (j *job) edit(statements string) { j.load("job.sql", declarations+statements) }

func (j *job) load(name, text string) {
	script := strings.NewReplacer(
		"BROKERS", strings.Join(j.kafka.Brokers(), ","), "DIR", j.dir, "URL", j.function.url, "POLICY", j.policy,
		"KAFKA", "'connector' = 'kafka', 'format' = 'json'",
	).Replace(text)
	file := filepath.Join(j.dir, name)
	must(j.t, os.WriteFile(file, []byte(script), 0o600))
	c, err := config.Load(config.Options{File: file, Verbs: j.verbs, Network: virtual.NetworkOf(j.t)})
	must(j.t, err)

	j.settings, err = sidecar.FromConfig(c, "test", slog.New(slog.NewTextHandler(j.t.Output(), nil)))
	must(j.t, err)
	j.settings.Checkpoint.Interval = 50 * time.Millisecond
	j.settings.Checkpoint.Alignment.Timeout = 50 * time.Millisecond
}

// produce writes n records, one for each second of event time. x equals id, or is null if bad is set.
func (j *job) produce(n int, bad bool) {
	var records []kafkatest.Record
	for id := j.produced; id < j.produced+n; id++ {
		x, at := fmt.Sprint(id), time.Unix(1_700_000_000+int64(id), 0).UTC().Format(time.DateTime)
		if bad {
			x = "null"
		}
		records = append(records, kafkatest.Record{
			Partition: int32(id % partitions), Key: fmt.Append(nil, id%partitions),
			Value: fmt.Appendf(nil, `{"id":%d,"x":%s,"note":"new","tags":[1,2],"ts":%q}`, id, x, at),
		})
	}
	j.kafka.Produce("asks", records...)
	j.produced += n
}

func (j *job) start() { j.running = rig.Start(j.t, j.settings) }
func (j *job) kill()  { j.t.Log("killed:", j.running.Kill()) }
func (j *job) stop()  { must(j.t, j.running.Stop()) }

func (j *job) await(what string, holds func(jobstatus.Status) bool) {
	j.t.Helper()
	must(j.t, rig.Poll{Within: time.Minute, Every: 50 * time.Millisecond}.Until(func() error {
		if j.running.Ended() {
			j.t.Fatalf("the job has ended before %s: %v", what, j.running.Wait())
		}
		if !holds(j.running.Status()) {
			return errors.New(what)
		}
		return nil
	}))
}

func (j *job) awaitRecords(topic string, n int) {
	j.t.Helper()
	j.await(fmt.Sprint(n, " records in ", topic), func(jobstatus.Status) bool {
		return len(j.kafka.ReadCommitted(topic)) >= n
	})
}

// awaitOutage returns once the status has an outage, and a checkpoint has waiting records.
func (j *job) awaitOutage() {
	j.t.Helper()
	j.await("an outage", func(s jobstatus.Status) bool {
		return s.Checkpoints.Committed != nil && j.inFlight() > 0 &&
			slices.ContainsFunc(s.Services, func(s jobstatus.Service) bool { return len(s.Outages) > 0 })
	})
}

func (j *job) catalog() *checkpoint.Catalog {
	store, err := checkpoint.NewDir(j.settings.Checkpoint.Store.Dir)
	must(j.t, err)
	catalog, err := checkpoint.NewCatalog(store, j.settings.Job)
	must(j.t, err)
	return catalog
}

// inFlight counts the in-flight records of the last committed checkpoint. It returns -1 if that cannot be
// read, as when a running job has just deleted it.
func (j *job) inFlight() (records int) {
	m, err := sidecar.LastCommitted(j.t.Context(), j.settings, j.catalog())
	if err != nil {
		return -1
	}
	for _, file := range m.InFlight {
		for _, c := range file.Channels {
			records += c.Records
		}
	}
	return records
}

// plan returns the refusals of weir plan.
func (j *job) plan() error {
	c, err := sidecar.Compare(j.t.Context(), j.settings, j.catalog(), "checkpoint")
	must(j.t, err)
	return errors.Join(c.Refusals...)
}
