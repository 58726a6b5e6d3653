package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/remote/store/s3store"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/s3test/fakes3"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/tests/virtual/process"
)

const script = `SET 'pipeline.name' = 'shop';
SET 'table.exec.state.ttl' = '0';
SET 'execution.checkpointing.interval' = '2 s';
SET 'weir.parallelism' = '1';
SET 'weir.kafka.brokers' = '%s';
SET 'weir.http.listen' = '%s';
SET 'weir.state.dir' = '%s';
SET 'weir.checkpoint.store' = 's3://weir/checkpoints';
SET 'weir.checkpoint.keep' = '2';
SET 'weir.checkpoint.s3.endpoint' = '%s';
SET 'weir.checkpoint.s3.access_key' = 'key';
SET 'weir.checkpoint.s3.secret_key' = 'secret';
SET 'weir.savepoints.store' = 's3://weir/backups';
SET 'weir.savepoints.every' = '10s';
SET 'weir.savepoints.keep' = '1';
CREATE TABLE orders (id INT, shop STRING) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE totals (shop STRING PRIMARY KEY NOT ENFORCED, total BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'totals', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE archive (id INT, shop STRING) PARTITIONED BY (shop)
  WITH ('connector' = 'filesystem', 'path' = 's3://weir/lake', 'format' = 'json', 'topic' = 'archive',
    'sink.rolling-policy.rollover-interval' = '2 s', 'sink.partition-commit.policy.kind' = 'success-file');
INSERT INTO totals SELECT shop, COUNT(*) AS total FROM orders GROUP BY shop;
INSERT INTO archive SELECT * FROM orders;
`

// A supervisor starts a command again after statusFailed, but not after statusDecide.
const statusFailed, statusDecide = 1, 3

var poll = rig.Poll{Within: 5 * time.Minute, Every: time.Second}

// life is a job that counts and archives the orders of each shop.
type life struct {
	t           *testing.T
	log         io.Writer
	file, state string
	kafka       *kafkatest.FakeCluster
	bucket      *fakes3.Server
	// job is the running instance or nil, and flags are those of its command line.
	job   *process.Process
	flags []string
	// commands has all processes so far.
	commands []*process.Process
	// ids and totals are the right results, and savepoints are the names that a command has confirmed.
	ids        []int
	totals     map[string]int
	savepoints []string
}

// live takes a job through a savepoint, a stop, a start from a second savepoint, and a kill that
// loses its disk. The proxy answers with its 404 wherever foreign returns true.
func live(t *testing.T, foreign func(*http.Request) bool) {
	l := newLife(t, foreign)
	l.start()
	l.order()
	l.save()
	l.order()
	l.stop()

	l.start("--from-savepoint=" + l.save())
	l.order()
	l.job.Kill()
	must(t, os.RemoveAll(l.state))

	l.start()
	l.order()
	l.stop()

	must(t, errors.Join(l.checkTotals(), l.checkFiles()))
	l.checkSavepoints()
	for _, command := range l.commands {
		checkAdvice(t, command.Stdout.String()+command.Stderr.String())
	}
}

func newLife(t *testing.T, foreign func(*http.Request) bool) *life {
	dir := t.TempDir()
	l := &life{
		t: t, log: io.Discard, file: filepath.Join(dir, "job.sql"), state: filepath.Join(dir, "state"),
		kafka: kafkatest.Fake(t, kfake.NumBrokers(1)), bucket: fakes3.New(), totals: map[string]int{},
	}
	if os.Getenv("LOG") != "" {
		l.log = t.Output()
	}
	l.kafka.CreateExactTopic("orders", 1)
	l.kafka.CreateExactTopic("archive", 1)
	l.kafka.CreateExactTopic("totals", 1, "cleanup.policy=compact", "min.compaction.lag.ms=259200000")

	proxy := virtual.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if foreign(r) {
			fmt.Fprintln(l.log, "proxy:", r.Method, r.URL)
			fakes3.NotFound.ServeHTTP(w, r)
			return
		}
		fmt.Fprintln(l.log, "bucket:", r.Method, r.URL)
		l.bucket.ServeHTTP(w, r)
	}))
	text := fmt.Appendf(nil, script, l.kafka.Brokers()[0], ports.Free(t), l.state, proxy.URL)
	must(t, os.WriteFile(l.file, text, 0o600))
	return l
}

func (l *life) weir(args ...string) *process.Process {
	command := process.Start(l.t, l.log, args...)
	l.commands = append(l.commands, command)
	return command
}

func (l *life) start(flags ...string) {
	l.job, l.flags = l.weir(append([]string{"run", l.file}, flags...)...), flags
}

// stop allows any exit status but a request for a decision, because the last checkpoint may fail.
func (l *life) stop() {
	l.t.Helper()
	if l.job.Stop() == statusDecide {
		l.t.Fatalf("the job asks for a decision:\n%s", l.job.Stderr.Tail())
	}
	l.job = nil
}

// await polls a condition, and restarts the job as a supervisor would.
func (l *life) await(check func() error) {
	l.t.Helper()
	must(l.t, poll.Until(func() error {
		if l.job != nil && l.job.Ended() {
			l.wantRetryable(l.job)
			l.start(l.flags...)
		}
		return check()
	}))
}

func (l *life) wantRetryable(command *process.Process) {
	l.t.Helper()
	if status := command.Wait(); status != statusFailed {
		l.t.Fatalf("the exit status is %d:\n%s", status, command.Stderr.Tail())
	}
}

// order sends an order for each of two shops, and waits for the results.
func (l *life) order() {
	l.t.Helper()
	for _, shop := range []string{"north", "south"} {
		id := len(l.ids)
		l.kafka.Produce("orders", kafkatest.Record{Value: fmt.Appendf(nil, `{"id":%d,"shop":%q}`, id, shop)})
		l.ids = append(l.ids, id)
		l.totals[shop]++
	}
	l.await(l.checkTotals)
	l.await(l.checkFiles)
}

// save repeats weir savepoint create until it succeeds, and returns the name.
func (l *life) save() (name string) {
	l.t.Helper()
	l.await(func() error {
		name = fmt.Sprint("saved-", len(l.commands))
		command := l.weir("savepoint", "create", l.file, name)
		if command.Wait() == 0 {
			return nil
		}
		l.wantRetryable(command)
		return errors.New(command.Stderr.Tail())
	})
	l.savepoints = append(l.savepoints, name)
	return name
}

func (l *life) checkTotals() error {
	totals := map[string]int{}
	for _, r := range l.kafka.ReadCommitted("totals") {
		var row struct{ Total int }
		must(l.t, json.Unmarshal(r.Value, &row))
		totals[string(r.Key)] = row.Total
	}
	if !maps.Equal(totals, l.totals) {
		return fmt.Errorf("the totals are %v, want %v", totals, l.totals)
	}
	return nil
}

// checkFiles fails unless each order is in one file, and each directory has its success file.
func (l *life) checkFiles() error {
	var ids []int
	objects := l.bucket.Objects()
	for key, object := range objects {
		if !strings.HasPrefix(key, "lake/shop=") {
			continue
		}
		for line := range strings.Lines(string(object.Content)) {
			var row struct{ ID int }
			must(l.t, json.Unmarshal([]byte(line), &row))
			ids = append(ids, row.ID)
		}
	}
	slices.Sort(ids)
	if !slices.Equal(ids, l.ids) {
		return fmt.Errorf("the files have the orders %v, want %v", ids, l.ids)
	}
	for shop := range l.totals {
		if _, ok := objects["lake/shop="+shop+"/_SUCCESS"]; !ok {
			return fmt.Errorf("%s has no success file", shop)
		}
	}
	return nil
}

// checkSavepoints reads all files of the confirmed savepoints and of the scheduled ones, without the
// proxy.
func (l *life) checkSavepoints() {
	store, err := s3store.NewS3(s3store.S3Options{
		Bucket: fakes3.Bucket, Endpoint: virtual.Serve(l.t, l.bucket).URL, Silence: time.Minute,
		Credentials: s3store.S3Credentials{AccessKey: "key", SecretKey: "secret"}, Network: virtual.NetworkOf(l.t),
	})
	must(l.t, err)
	defer store.Close()

	var folders []string
	for key := range l.bucket.Objects() {
		if folder, ok := strings.CutSuffix(key, "/savepoint.json"); ok && strings.HasPrefix(key, "backups/") {
			folders = append(folders, folder)
		}
	}
	if len(folders) == 0 {
		l.t.Error("there is no scheduled savepoint")
	}
	for _, name := range l.savepoints {
		folders = append(folders, "checkpoints/shop/savepoints/"+name)
	}
	for _, folder := range folders {
		saved, err := checkpoint.ReadSavepoint(l.t.Context(), store, folder)
		must(l.t, err)
		must(l.t, saved.Verify(l.t.Context()))
	}
}

// checkAdvice fails if a command has reported a loss, or has offered to go on after one.
func checkAdvice(t *testing.T, output string) {
	t.Helper()
	for line := range strings.Lines(output) {
		for _, phrase := range []string{"--accept-loss", "--replay", "damaged", checkpoint.ErrNotFound.Error()} {
			if strings.Contains(line, phrase) {
				t.Errorf("a command has printed: %s", line)
			}
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
