package verify

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/tamper"
	"github.com/weirstream/weir/tests/virtual/process"
)

// The exit statuses of weir verify.
const right, differs, unchecked, inDoubt = 0, 5, 6, 7

// job is a file with a broker and directories of its own.
type job struct {
	t         *testing.T
	kafka     *kafkatest.FakeCluster
	dir, file string
	running   *process.Process
}

// withJob saves a file, and creates its topics.
func withJob(t *testing.T, name, text string, test func(*job)) {
	virtual.Test(t, func(t *testing.T) {
		j := &job{t: t, kafka: kafkatest.Fake(t, kfake.NumBrokers(1)), dir: t.TempDir()}
		j.file = filepath.Join(j.dir, name)
		t.Setenv("WEIR__KAFKA__BROKERS", j.kafka.Brokers()[0])
		t.Setenv("WEIR__CHECKPOINT__STORE", "file://"+filepath.Join(j.dir, "checkpoints"))
		t.Setenv("WEIR__STATE__DIR", filepath.Join(j.dir, "state"))
		t.Setenv("WEIR__HTTP__LISTEN", ports.Free(t))
		t.Setenv("LAKE", "file://"+filepath.Join(j.dir, "lake"))
		must(t, os.WriteFile(j.file, []byte(text), 0o600))
		j.weir("topics", "create", j.file, "--partitions=2")
		test(j)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (j *job) start(args ...string) *process.Process {
	log := io.Discard
	if os.Getenv("LOG") != "" {
		log = j.t.Output()
	}
	return process.Start(j.t, log, args...)
}

// weir runs a command that must succeed.
func (j *job) weir(args ...string) {
	j.t.Helper()
	if p := j.start(args...); p.Wait() != 0 {
		j.t.Fatalf("weir %v has failed:\n%s%s", args, p.Stdout.Tail(), p.Stderr.Tail())
	}
}

// run starts the job anew, and lets it work.
func (j *job) run(flags ...string) {
	j.t.Helper()
	if j.running != nil {
		j.running.Stop()
	}
	j.running = j.start(append([]string{"run", j.file}, flags...)...)
	j.pass(time.Minute)
}

// pass lets virtual time pass, which it does only while the job has no work.
func (j *job) pass(d time.Duration) {
	j.t.Helper()
	time.Sleep(d)
	if j.running.Ended() {
		j.t.Fatalf("the job has ended:\n%s", j.running.Stderr.Tail())
	}
}

// edit changes the file, and restarts the job.
func (j *job) edit(part, with string) {
	j.t.Helper()
	text, err := os.ReadFile(j.file)
	must(j.t, err)
	if !strings.Contains(string(text), part) {
		j.t.Fatalf("the file has no %q", part)
	}
	must(j.t, os.WriteFile(j.file, []byte(strings.Replace(string(text), part, with, 1)), 0o600))
	j.run()
}

// report runs weir verify.
func (j *job) report(flags ...string) (status int, r verification.Report) {
	j.t.Helper()
	p := j.start(append([]string{"verify", j.file, "--output=json"}, flags...)...)
	status = p.Wait()
	if err := json.Unmarshal([]byte(p.Stdout.String()), &r); err != nil {
		j.t.Fatalf("weir verify has ended with status %d:\n%s", status, p.Stderr.Tail())
	}
	return status, r
}

// verify checks the exit status of weir verify, and the counts of its outputs that are not zero, as in
// "sales equal=2 missing=1". Words that begin with -- are flags, and any other text must be in the report.
func (j *job) verify(status int, counts string, words ...string) {
	j.t.Helper()
	isFlag := func(word string) bool { return strings.HasPrefix(word, "--") }
	got, r := j.report(slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !isFlag(word) })...)
	var described []string
	for _, o := range r.Outputs {
		described = append(described, describe(&o))
	}
	text, err := json.Marshal(r)
	must(j.t, err)

	isAbsent := func(word string) bool { return !isFlag(word) && !strings.Contains(string(text), word) }
	if got != status || strings.Join(described, ", ") != counts || slices.ContainsFunc(words, isAbsent) {
		j.t.Fatalf("got status %d with %q, want %d with %q and %q:\n%s", got, described, status, counts, words, text)
	}
	if r.RepairCommand != "" {
		j.t.Fatalf("no repair changes appended records, but the report advises %s", r.RepairCommand)
	}
}

func describe(o *verification.Output) string {
	text := o.Name
	if o.Kind != verification.Topic {
		text = string(o.Kind)
	}
	names := strings.Fields("equal missing extra repeated different changing")
	for i, n := range []int64{o.Equal, o.Missing, o.Extra, o.Repeated, o.Different, o.Changing} {
		if n > 0 {
			text += fmt.Sprint(" ", names[i], "=", n)
		}
	}
	return text
}

// tampered calls check while a topic shows changed records.
func (j *job) tampered(topic string, change tamper.Change, check func()) {
	j.t.Helper()
	restore := tamper.With(j.t, j.kafka, topic, change)
	defer restore()
	check()
}

// trim deletes the records of a topic that are older than a time, as retention does.
func (j *job) trim(topic string, before time.Time) {
	for _, r := range j.kafka.ReadCommitted(topic) {
		if r.Time.Before(before) {
			must(j.t, j.kafka.DeleteRecords(topic, r.Partition, r.Offset+1))
		}
	}
}
