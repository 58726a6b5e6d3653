package life

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
	"github.com/weirstream/weir/tests/virtual/process"
)

// stockScript copies a Debezium table, with the default settings.
const stockScript = `CREATE TABLE stock (id INT PRIMARY KEY NOT ENFORCED, a INT)
  WITH ('connector' = 'kafka', 'topic' = 'stock', 'format' = 'debezium-json');
CREATE TABLE copied (id INT PRIMARY KEY NOT ENFORCED, a INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'copied', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO copied SELECT id, a FROM stock;`

// stockJob is one instance with stockScript. Its life has no reference.
type stockJob struct {
	*life
	instance *instance
	file     string
	// value makes the value of a record from an op, the mark of a snapshot and a key.
	value func(op, mark string, id int32) []byte
}

func asEvent(op, mark string, id int32) []byte {
	return fmt.Appendf(nil, `{"op":%q,"source":{"snapshot":%q},"after":{"id":%d,"a":1}}`, op, mark, id)
}

func asPlainRow(_, _ string, id int32) []byte { return fmt.Appendf(nil, `{"id":%d,"a":1}`, id) }

func asMarkedRow(op, mark string, id int32) []byte {
	return fmt.Appendf(nil, `{"id":%d,"a":1,"__op":%q,"__source_snapshot":%q}`, id, op, mark)
}

// withStock runs test on a job that has read a snapshot of the rows 1 to 6.
func withStock(t *testing.T, test func(*stockJob)) { withScript(t, stockScript, asEvent, test) }

// withFlatStock is withStock for flattened rows without marks.
func withFlatStock(t *testing.T, test func(*stockJob)) {
	withScript(t, flatStockScript(), asPlainRow, test)
}

func flatStockScript() string {
	return strings.NewReplacer("'kafka'", "'upsert-kafka'",
		"'format' = 'debezium-json'", "'key.format' = 'json', 'value.format' = 'json'").Replace(stockScript)
}

func newStockJob(t *testing.T, script string, value func(string, string, int32) []byte) *stockJob {
	b := newBroker(t)
	b.CreateExactTopic("stock", partitions)
	b.createOutput("copied", false)
	d := newDeployment(t, b.Brokers()[0], 1)
	j := &stockJob{&life{t: t, broker: b, job: d}, d.instances[0], filepath.Join(t.TempDir(), "job.sql"), value}
	must(t, os.WriteFile(j.file, []byte(d.settings+script), 0o600))
	return j
}

func withScript(t *testing.T, script string, value func(string, string, int32) []byte, test func(*stockJob)) {
	virtual.Test(t, func(t *testing.T) {
		j := newStockJob(t, script, value)
		j.send("first 1", "true 2", "true 3", "true 4", "true 5", "last 6")
		j.start()
		j.awaitRows(1, 2, 3, 4, 5, 6)
		test(j)
	})
}

// send writes events such as "first 1", "c 7" or "t 0". The first word is an op, or the mark of a row
// in a snapshot.
func (j *stockJob) send(events ...string) {
	for _, text := range events {
		var op, mark string
		var id int32
		_, err := fmt.Sscan(text, &op, &id)
		must(j.t, err)
		if len(op) > 1 {
			op, mark = "r", op
		}

		time.Sleep(time.Millisecond)
		r := &kgo.Record{Topic: "stock", Partition: id % partitions, Key: fmt.Appendf(nil, `{"id":%d}`, id)}
		r.Value = j.value(op, mark, id)
		must(j.t, j.broker.client.ProduceSync(j.t.Context(), r).FirstErr())
	}
}

func (j *stockJob) weir(command, stateDir string, flags ...string) *process.Process {
	args := []string{command, j.file, "--state-dir", filepath.Join(j.job.dir, stateDir)}
	return process.Start(j.t, j.job.log, slices.Concat(args, j.instance.flags, flags)...)
}

func (j *stockJob) start(flags ...string) { j.instance.running = j.weir("run", "state", flags...) }

// expect runs a command, and requires an exit status and some parts of its output, which it returns.
func (j *stockJob) expect(status int, line string, parts ...string) string {
	j.t.Helper()
	time.Sleep(5 * time.Second) // the job commits its input
	words := strings.Fields(line)
	if words[0] != "verify" && words[0] != "upgrade" {
		words = append(words, "--yes")
	}
	p := j.weir(words[0], "commands", words[1:]...)
	must(j.t, rig.Poll{Within: patience, Every: time.Second}.Until(func() error {
		if !p.Ended() {
			return fmt.Errorf("weir %s does not end:\n%s", line, p.Stderr.Tail())
		}
		return nil
	}))
	got := p.Wait()
	output := p.Stdout.String() + p.Stderr.String()
	if got != status || slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(output, part) }) {
		j.t.Fatalf("weir %s has ended with status %d, want %d and %q:\n%s", line, got, status, parts, output)
	}
	return output
}

// follow runs the first rebuild in the output of a command, exactly as it is printed.
func (j *stockJob) follow(output string) {
	j.t.Helper()
	args := strings.Fields(regexp.MustCompile(`weir (rebuild \S+ --.*)`).FindStringSubmatch(output)[1])
	j.decode(process.Start(j.t, j.job.log, append(args, "--yes", "--output=json")...), new(json.RawMessage))
}

func (j *stockJob) awaitRows(want ...int) {
	j.t.Helper()
	j.job.await(func() error {
		rows := map[int]row{}
		for _, r := range j.broker.results("copied", 0) {
			rows[r.key.id] = r.row
		}
		maps.DeleteFunc(rows, func(_ int, r row) bool { return r == absent })
		if got := slices.Sorted(maps.Keys(rows)); !slices.Equal(got, want) {
			return fmt.Errorf("the topic has the rows %v, want %v", got, want)
		}
		return nil
	})
}

// recreate replaces the input topic, and restarts the job.
func (j *stockJob) recreate() {
	j.job.stop(j.instance)
	j.broker.Endpoint.DeleteTopic("stock")
	j.broker.CreateExactTopic("stock", partitions)
	j.broker.client.PurgeTopicsFromProducing("stock")
	j.start(j.acceptRecreated("stock"))
}

func TestARebuildAfterARecreatedTopicPrintsTheReload(t *testing.T) {
	withStock(t, func(j *stockJob) {
		j.recreate()
		j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, "weir rebuild FILE --reload stock")
		j.expect(statusRefused, "rebuild --reload stock", "has no snapshot")
		j.expect(0, "rebuild --also all", "has no snapshot") // it has no better way than the stored rows

		j.send("first 1", "true 2")
		j.expect(statusUnchecked, "verify", "the last row of the snapshot has not arrived")
		j.expect(statusRefused, "rebuild --reload stock", "the last row of the snapshot has not arrived")
		j.send("last 7")
		j.expect(0, "rebuild --stored-rows stock")
		j.awaitRows(1, 2, 3, 4, 5, 6, 7)

		j.follow(j.expect(statusRefused, "rebuild --also all", "topic stock was recreated"))
		j.awaitRows(1, 2, 7)
		j.awaitVerdict(eventMemory+watchInterval, jobstatus.VerdictHealthy)
		j.expect(0, "verify")
	})
}

func TestASkippedTruncateIsRepairedByAReload(t *testing.T) {
	withStock(t, func(j *stockJob) {
		j.send("c 7", "t 0", "c 2", "c 9")
		stopped := j.instance.running
		time.Sleep(time.Minute)
		said := stopped.Stderr.String()
		if !stopped.Ended() || !strings.Contains(said, "FILE --reload stock") || strings.Contains(said, "fix the query") {
			j.t.Fatal(stopped.Stderr.Tail())
		}
		j.expect(statusUnchecked, "verify", "table stock was truncated, but the job has not read that far yet")
		j.start("--seek=stock=skip:0:3")
		j.awaitRows(1, 2, 3, 4, 5, 6, 7, 9)
		j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged, "weir rebuild FILE --reload stock")

		j.follow(j.expect(statusDiffers, "verify", "extra: key"))
		j.awaitRows(2, 9)
		j.awaitVerdict(eventMemory+watchInterval, jobstatus.VerdictHealthy)
	})
}

func TestOnlyAReloadDeletesTheRowsThatASnapshotLacks(t *testing.T) {
	for _, flag := range []string{"", " --in-job"} {
		withStock(t, func(j *stockJob) {
			j.send("first 2", "last 3")
			j.expect(statusInDoubt, "verify", "4 rows are in doubt, because topic stock has a new snapshot", "--reload stock")
			j.expect(statusDiffers, "verify --accept=snapshot", "extra: key")
			j.expect(0, "rebuild"+flag, "--reload stock")
			j.awaitRows(1, 2, 3, 4, 5, 6)

			// The rows stay deleted in each later rebuild, and the command can be repeated.
			for _, line := range []string{"rebuild --reload stock", "rebuild", "rebuild --reload stock"} {
				j.expect(0, line+flag)
				j.awaitRows(2, 3)
				j.expect(0, "verify")
			}
		})
	}
}

func TestARollbackUndoesAReload(t *testing.T) {
	withStock(t, func(j *stockJob) {
		j.send("first 2", "last 3")
		j.expect(0, "rebuild --reload stock")
		j.awaitRows(2, 3)

		j.expect(0, "rollback")
		j.awaitRows(1, 2, 3, 4, 5, 6)
		j.expect(0, "rebuild")
		j.awaitRows(1, 2, 3, 4, 5, 6)
	})
}

func TestAReloadNeedsNoRecordBeforeTheSnapshot(t *testing.T) {
	withStock(t, func(j *stockJob) {
		j.broker.trim("stock", 50)
		j.expect(statusRefused, "rebuild --reload stock", "neither a truncate nor a new snapshot")
		j.send("first 2", "last 3")
		j.follow(j.expect(statusInDoubt, "verify", "4 rows are in doubt"))
		j.awaitRows(2, 3)
		j.expect(0, "verify")

		j.broker.trim("stock", 100)
		j.expect(statusRefused, "rebuild --reload stock", "Kafka no longer has all its rows")
		j.expect(0, "rebuild")
		j.awaitRows(2, 3)
	})
}

func TestAnIncrementalSnapshotIsNeitherRightNorReloaded(t *testing.T) {
	withStock(t, func(j *stockJob) {
		j.send("u 1", "incremental 2", "incremental 3")
		j.expect(statusUnchecked, "verify", "has an incremental snapshot")
		j.expect(statusRefused, "rebuild --reload stock --accept=lost-history", "blocking snapshot")
	})
}

// Without marks, such a snapshot looks like two, of which the second lacks most rows.
func TestChangesInsideASnapshotDeleteNoRows(t *testing.T) {
	withStock(t, func(j *stockJob) {
		j.send("r 1", "r 2", "r 3", "u 1", "u 2", "u 3", "r 4", "r 5", "r 6")
		if said := j.expect(statusUnchecked, "verify", "where the snapshot begins"); strings.Contains(said, "--also") {
			j.t.Fatal(said)
		}
		j.expect(statusRefused, "rebuild --reload stock", "where the snapshot begins")

		j.recreate()
		j.send("r 7", "r 8", "r 9", "u 7", "u 8", "u 9", "r 1", "r 2", "r 3")
		j.expect(0, "rebuild --reload stock")
		j.awaitRows(1, 2, 3, 7, 8, 9)
		j.expect(0, "verify")
	})
}

func TestARecreatedTopicOfPlainRowsIsReloadedOnceItIsRead(t *testing.T) {
	withFlatStock(t, func(j *stockJob) {
		j.recreate()
		j.send("r 1", "r 7")
		j.awaitRows(1, 2, 3, 4, 5, 6, 7)
		j.job.stop(j.instance)
		j.send("r 2", "r 3")
		j.expect(statusRefused, "rebuild --reload stock --dry-run", "the job has not read that far yet")

		j.start()
		j.follow(j.expect(statusInDoubt, "verify", "3 rows are in doubt"))
		j.awaitRows(1, 2, 3, 7)
		j.expect(0, "verify")
	})
}

func TestFlattenedRowsWithMarksShowASnapshot(t *testing.T) {
	withFlatStock(t, func(j *stockJob) {
		j.expect(0, "verify")
		j.expect(statusRefused, "rebuild --reload stock", "add.fields=op,source.snapshot")

		j.value = asMarkedRow
		j.send("u 1", "first 2", "true 3")
		j.expect(statusRefused, "rebuild --reload stock", "the last row of the snapshot has not arrived")
		j.send("last 4", "c 8")
		j.follow(j.expect(statusInDoubt, "verify", "3 rows are in doubt, because topic stock has a new snapshot"))
		j.awaitRows(2, 3, 4, 8)
		j.expect(0, "verify")

		j.recreate()
		j.send("u 2")
		j.expect(statusRefused, "rebuild --reload stock", "has no snapshot")
	})
}
