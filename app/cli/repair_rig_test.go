package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// repairTables takes the job, the input topic, a broker, a directory, an address and the idle timeout.
const repairTables = `SET 'pipeline.name' = '%[1]s'; SET 'execution.checkpointing.interval' = '100 ms';
SET 'weir.checkpoint.store' = 'file://%[4]s/checkpoints'; SET 'weir.state.dir' = '%[4]s/state';
SET 'weir.http.listen' = '%[5]s'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE events (id INT, k STRING, amount INT, ms BIGINT, ts AS TO_TIMESTAMP_LTZ(ms, 3),
  WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
  WITH ('connector' = 'kafka', 'topic' = '%[2]s', 'format' = 'json', 'properties.bootstrap.servers' = '%[3]s',
    'scan.watermark.idle-timeout' = '%[6]s');
CREATE VIEW orders AS SELECT * FROM events WHERE amount >= 0;
CREATE TABLE totals (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = '%[1]s-totals', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE sales (k STRING, n BIGINT) WITH ('connector' = 'kafka', 'topic' = '%[1]s-sales', 'format' = 'json');
`

// repairRig is a SQL job in this process, with the upsert topic totals and the append topic sales.
type repairRig struct {
	*rollRig
	random *rand.Rand
	// idles is true if only the first order goes to the second partition.
	idles   bool
	scripts int
	// meanwhile, unless it is nil, runs once while the next command is held at the text that it must print.
	meanwhile func()
	// consents are further flags of each start.
	consents []string
	// printed, unless it is nil, gets a copy of what the next background command prints.
	printed io.Writer
	// logged has the logs of all runs.
	logged transcript
}

func newRepairRig(t *testing.T, e *kafkatest.Endpoint, seed uint64) *repairRig {
	r := &repairRig{
		rollRig: &rollRig{rig: newRigOn(t, e), listen: ports.Free(t), crash: func() {}},
		random:  rand.New(rand.NewPCG(seed, 0)),
	}
	t.Cleanup(func() { r.crash() })
	r.createOutputs(r.job)
	return r
}

// newFakeRepairRig is newRepairRig on a kfake of its own, which the field fake controls.
func newFakeRepairRig(t *testing.T, seed uint64) *repairRig {
	fake := kafkatest.Fake(t, kfake.NumBrokers(1))
	r := newRepairRig(t, fake.Endpoint, seed)
	r.fake = fake
	return r
}

func (r *repairRig) createOutputs(job string) {
	r.kafka.CreateExactTopic(job+"-totals", 3, "cleanup.policy=compact")
	r.kafka.CreateExactTopic(job+"-sales", 2, "retention.ms=-1")
}

func (r *repairRig) scriptOf(job, listen, statements string) string {
	idle := "0"
	if r.idles {
		idle = "1 s"
	}
	r.scripts++
	file := filepath.Join(r.dir, fmt.Sprintf("%d.sql", r.scripts))
	text := fmt.Sprintf(repairTables, job, r.job+"-in", r.kafka.Brokers()[0], r.dir, listen, idle) + statements
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return file
}

func (r *repairRig) script(statements string) string { return r.scriptOf(r.job, r.listen, statements) }

// event returns the next record. Event times rise by 100 ms.
func (r *repairRig) event(key string, amount int) kafkatest.Record {
	r.produced++
	partition := int32(r.produced % 2)
	if r.idles && r.produced > 1 {
		partition = 0
	}
	return kafkatest.Record{Partition: partition, Value: fmt.Appendf(nil, `{"id":%d,"k":%q,"amount":%d,"ms":%d}`,
		r.produced, key, amount, 1_700_000_000_000+100*int64(r.produced))}
}

func (r *repairRig) order(key string, amount int) { r.kafka.Produce(r.job+"-in", r.event(key, amount)) }

func (r *repairRig) orderAtRandom(count int) {
	var list []kafkatest.Record
	for range count {
		list = append(list, r.event(fmt.Sprint("k", r.random.IntN(60)), r.random.IntN(100)))
	}
	r.kafka.Produce(r.job+"-in", list...)
}

// tripwire closes seen when a write contains a text, and holds that write until resume is closed.
type tripwire struct {
	io.Writer
	text string
	// fatal is a text at which kill is called, or empty.
	fatal        string
	kill         func()
	once         sync.Once
	seen, resume chan struct{}
}

func (w *tripwire) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(w.text)) {
		w.once.Do(func() { close(w.seen) })
		<-w.resume
	}
	if w.fatal != "" && bytes.Contains(p, []byte(w.fatal)) {
		w.kill()
	}
	return w.Writer.Write(p)
}

// background starts a command, and returns when that has printed a text. wait returns its exit status.
func (r *repairRig) background(text string, args ...string) (kill func(), wait func() int) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 3*kafkatest.Patience)
	w := &tripwire{Writer: r.t.Output(), text: text, seen: make(chan struct{}), resume: make(chan struct{})}
	if r.printed != nil {
		w.Writer = io.MultiWriter(w.Writer, r.printed)
		r.printed = nil
	}
	if text == "replaying" { // however slow the test is, the next phase is left to the next run
		w.fatal, w.kill = "correcting", cancel
	}
	defer close(w.resume)
	status, ended := 0, make(chan struct{})
	go func() {
		defer close(ended)
		status = Run(ctx, Program{Version: "v1"}, args, w, w)
	}()

	wait = func() int {
		<-ended
		return status
	}
	kill = func() {
		cancel()
		<-ended
	}
	r.t.Cleanup(kill)
	select {
	case <-w.seen:
	case <-ended:
		r.t.Fatalf("weir %v has ended with status %d before it printed %q", args, status, text)
	}
	if r.meanwhile != nil {
		r.meanwhile()
		r.meanwhile = nil
	}
	return kill, wait
}

// runUntil kills the job, starts it with a random parallelism, and returns when it has logged a text.
func (r *repairRig) runUntil(file, text string) {
	r.t.Helper()
	r.crash()
	r.printed = &r.logged
	args := []string{"run", file, "--take-over", fmt.Sprint("--parallelism=", 1+r.random.IntN(3))}
	r.crash, _ = r.background(text, append(args, r.consents...)...)
}

func (r *repairRig) run(file string) {
	r.t.Helper()
	r.runUntil(file, "processing")
}

// runWithKills kills the job soon after each phase has begun.
func (r *repairRig) runWithKills(file string) {
	r.t.Helper()
	for _, phase := range []string{"replaying", "correcting"} {
		r.runUntil(file, phase)
		time.Sleep(time.Duration(r.random.IntN(300)) * time.Millisecond) // any moment must do
	}
	r.run(file)
}

// roll starts a command, and returns when that asks for the roll. finish waits for its success.
func (r *repairRig) roll(args ...string) (finish func()) {
	r.t.Helper()
	return r.rollTo(exitFine, args...)
}

// rollTo is roll for a command that ends with the given status.
func (r *repairRig) rollTo(want int, args ...string) (finish func()) {
	r.t.Helper()
	_, wait := r.background("Start the roll", args...)
	return func() {
		r.t.Helper()
		if status := wait(); status != want {
			r.t.Fatalf("weir %v: status %d", args, status)
		}
	}
}

// awaitCommit waits for a committed checkpoint.
func (r *repairRig) awaitCommit(file string, holds func(*checkpoint.Manifest) bool) (last *checkpoint.Manifest) {
	r.t.Helper()
	c, err := config.Load(config.Options{File: file})
	if err != nil {
		r.t.Fatal(err)
	}
	s, err := sidecar.FromConfig(c, "v1", slog.New(slog.DiscardHandler))
	if err != nil {
		r.t.Fatal(err)
	}
	catalog, err := openCatalogFor(c, false)
	if err != nil {
		r.t.Fatal(err)
	}
	defer catalog.Close()

	r.kafka.Until("a checkpoint", func(ctx context.Context) (err error) {
		last, err = sidecar.LastCommitted(ctx, s, catalog)
		if err == nil && !holds(last) {
			return fmt.Errorf("checkpoint %d has %+v", last.Checkpoint, last.Repair)
		}
		return err
	})
	return last
}

// results is the content of both outputs.
type results struct {
	totals map[string]string
	// records are those of totals.
	records []kafkatest.Record
	sales   []string
}

// writtenSince counts the new records of totals. It goes by offsets, because Kafka may have compacted the others.
func (r results) writtenSince(before results) (written int) {
	ends := map[int32]int64{}
	for _, record := range before.records {
		ends[record.Partition] = record.Offset + 1
	}
	for _, record := range r.records {
		if record.Offset >= ends[record.Partition] {
			written++
		}
	}
	return written
}

// compacted returns the last value of each key that no tombstone has deleted.
func compacted(records []kafkatest.Record) map[string]string {
	rows := map[string]string{}
	for _, record := range records {
		rows[string(record.Key)] = string(record.Value)
	}
	maps.DeleteFunc(rows, func(_, row string) bool { return row == "" })
	return rows
}

func (r *repairRig) resultsOf(job string) results {
	all := r.kafka.ReadCommitted(job + "-totals")
	got := results{totals: compacted(all), records: all}
	for _, record := range r.kafka.ReadCommitted(job + "-sales") {
		got.sales = append(got.sales, string(record.Value))
	}
	slices.Sort(got.sales)
	return got
}

func (r *repairRig) await(what string, holds func(results) bool) (got results) {
	r.t.Helper()
	r.kafka.Until(what, func(context.Context) error {
		got = r.resultsOf(r.job)
		if !holds(got) {
			return fmt.Errorf("the outputs have %v and %v", got.totals, got.sales)
		}
		return nil
	})
	return got
}

// awaitTotals waits for rows such as "a=1 b=2".
func (r *repairRig) awaitTotals(rows string) results {
	r.t.Helper()
	want := map[string]string{}
	for row := range strings.FieldsSeq(rows) {
		key, n, _ := strings.Cut(row, "=")
		want[key] = fmt.Sprintf(`{"k":%q,"n":%s}`, key, n)
	}
	return r.await("the rows "+rows, func(got results) bool { return maps.Equal(got.totals, want) })
}

// wantOnlyDifferences checks that totals has had one record for each row that has changed since before.
func (r *repairRig) wantOnlyDifferences(before results) {
	r.t.Helper()
	after := r.resultsOf(r.job)
	keys := maps.Clone(before.totals)
	maps.Copy(keys, after.totals)
	maps.DeleteFunc(keys, func(key, _ string) bool { return before.totals[key] == after.totals[key] })
	if written := after.writtenSince(before); written != len(keys) {
		r.t.Fatalf("%d records were written for %d rows that differ", written, len(keys))
	}
}

// wantFreshResults closes all windows, and waits until the outputs equal those of a new job.
func (r *repairRig) wantFreshResults(statements string) {
	r.t.Helper()
	r.produced += 1000
	r.order("end", -1)
	r.order("end", -1)

	fresh := r.job + "-fresh"
	r.createOutputs(fresh)
	r.says("v1", []string{"run", r.scriptOf(fresh, "off", statements), "--until=end"}, exitFine)
	want := r.resultsOf(fresh)
	if len(want.totals) == 0 || len(want.sales) == 0 {
		r.t.Fatalf("a fresh run has too few results: %v", want)
	}
	r.await(fmt.Sprint(want), func(got results) bool {
		return maps.Equal(got.totals, want.totals) && slices.Equal(got.sales, want.sales)
	})
}
