package managed

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/internal/provider"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/tests/virtual/process"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	partitions = 4
	password   = "the-secret-word"
	// eventHubsBytes is the largest request that Azure Event Hubs takes.
	eventHubsBytes = 1_046_528
)

// service is a broker behind a gate, with a job that copies the topic events.
type service struct {
	*provider.Gate
	t      *testing.T
	kafka  *kafkatest.FakeCluster
	dir    string
	listen string
	// settings are further SET statements, and options are those of the input table.
	settings, options string
	sent              int
}

func newService(t *testing.T, rules provider.Rules) *service {
	s := &service{t: t, dir: t.TempDir(), listen: ports.Free(t)}
	s.kafka, s.Gate = provider.Start(t, rules, kfake.NumBrokers(1))
	for _, topic := range []string{"events", "copied", "bad"} {
		s.kafka.CreateExactTopic(topic, partitions, "max.message.bytes=10000000")
	}
	return s
}

func (s *service) set(key, value string) {
	s.settings += fmt.Sprintf("SET 'weir.%s' = '%s';\n", key, value)
}

func (s *service) write(name, content string) string {
	file := filepath.Join(s.dir, name)
	must(s.t, os.WriteFile(file, []byte(content), 0o600))
	return file
}

func (s *service) file() string {
	return s.write("job.sql", s.settings+fmt.Sprintf(`SET 'pipeline.name' = 'copy';
CREATE TABLE events (id INT, body STRING) WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json',
  'properties.bootstrap.servers' = '%s', 'properties.security.protocol' = 'SASL_PLAINTEXT',
  'properties.sasl.mechanism' = 'PLAIN', 'properties.sasl.username' = 'weir', 'properties.sasl.password' = '%s'%s);
CREATE TABLE copied (id INT, body STRING) WITH ('connector' = 'kafka', 'topic' = 'copied', 'format' = 'json');
INSERT INTO copied SELECT id, body FROM events;`, s.kafka.Brokers()[0], password, s.options))
}

// run starts the job, with its checkpoints in a topic, so that the store logs in too.
func (s *service) run() *process.Process {
	s.set("checkpoint.store", "kafka://checkpoints")
	return process.Start(s.t, io.Discard, "run", s.file(), "--state-dir", s.t.TempDir(), "--http-listen", s.listen)
}

func event(id, bodyBytes int) string {
	return fmt.Sprintf(`{"id":%d,"body":%q}`, id, strings.Repeat("x", bodyBytes))
}

// send writes events with the next IDs.
func (s *service) send(count, bodyBytes int) {
	for range count {
		value := []byte(event(s.sent, bodyBytes))
		s.kafka.Produce("events", kafkatest.Record{Partition: int32(s.sent % partitions), Value: value})
		s.sent++
	}
}

// awaitCopies waits until the output has each event exactly once, except for those that are left out.
func (s *service) awaitCopies(job *process.Process, within time.Duration, leftOut ...int) {
	s.t.Helper()
	var want []int
	for id := range s.sent {
		if !slices.Contains(leftOut, id) {
			want = append(want, id)
		}
	}

	err := rig.Poll{Within: within, Every: 500 * time.Millisecond}.Until(func() error {
		if job.Ended() {
			s.t.Fatalf("the job has exited with status %d:\n%s", job.Wait(), job.Stderr.Tail())
		}
		if got := s.idsIn("copied"); !slices.Equal(got, want) {
			return fmt.Errorf("the output has %d events, want %d", len(got), len(want))
		}
		return nil
	})
	if err != nil {
		s.t.Fatalf("%v\n%s", err, job.Stderr.Tail())
	}
}

func (s *service) idsIn(topic string) (ids []int) {
	for _, r := range s.kafka.ReadCommitted(topic) {
		var e struct{ ID int }
		must(s.t, json.Unmarshal(r.Value, &e))
		ids = append(ids, e.ID)
	}
	slices.Sort(ids)
	return ids
}

func (s *service) verdict() *jobstatus.Verdict {
	client := http.Client{Transport: &http.Transport{DialContext: virtual.NetworkOf(s.t).Dial, DisableKeepAlives: true}}
	response, err := client.Get("http://" + s.listen + "/api/v1/job")
	must(s.t, err)
	defer response.Body.Close()

	var status jobstatus.Status
	must(s.t, json.NewDecoder(response.Body).Decode(&status))
	return status.Verdict
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
