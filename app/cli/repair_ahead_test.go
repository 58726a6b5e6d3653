package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/tests/kafkatest"
)

// Texts that the command prints, and that the job logs.
const (
	beginsAhead = "replaying the history beside the job"
	storesAhead = "storing the state"
	adopted     = "continuing from the head start"
)

// transcript is a text that several goroutines write.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (w *transcript) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.Write(p)
}

func (w *transcript) want(t *testing.T, text string) {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !strings.Contains(w.text.String(), text) {
		t.Fatalf("the output lacks %q", text)
	}
}

func (r *repairRig) wantLogged(text string) {
	r.t.Helper()
	r.logged.want(r.t, text)
}

// awaitInput waits until the job has committed all orders.
func (r *repairRig) awaitInput(file string) {
	r.t.Helper()
	r.awaitCommit(file, func(m *checkpoint.Manifest) bool {
		return m.Positions[0].Offset+m.Positions[1].Offset == int64(r.produced)
	})
}

// interruptAhead ends a rebuild when it prints a text.
func (r *repairRig) interruptAhead(file, text string) {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.t.Context())
	defer cancel()
	w := &tripwire{Writer: r.t.Output(), text: "\x00", fatal: text, kill: cancel}
	status := Run(ctx, Program{Version: "v1"}, []string{"rebuild", file, "--yes", "--accept=timing"}, w, w)
	if status == exitFine || ctx.Err() == nil {
		r.t.Fatalf("the command has ended with status %d, and not at %q", status, text)
	}
}

// requestAndLeave runs a rebuild that ends after its request. meanwhile follows its replay.
func (r *repairRig) requestAndLeave(file string) {
	r.t.Helper()
	printed := new(transcript)
	r.printed = printed
	_, wait := r.background(storesAhead, "rebuild", file, "--yes", "--accept=timing", "--timeout=1ms")
	if status := wait(); status != exitFailed {
		r.t.Fatalf("status %d", status)
	}
	printed.want(r.t, "has not paused")
}

// files returns the files of the store and of the state whose paths contain a text.
func (r *repairRig) files(text string) (paths []string) {
	_ = fs.WalkDir(os.DirFS(r.dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && strings.Contains(name, text) { // a running job removes files
			paths = append(paths, name)
		}
		return nil
	})
	return paths
}

func (r *repairRig) awaitNoHeadStart() {
	r.t.Helper()
	r.kafka.Until("the removal of the head start", func(context.Context) error {
		if left := slices.Concat(r.files("shared/rebuild-"), r.files("head-starts"), r.files("scratch")); len(left) > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return nil
	})
}

// runSums leaves a job that has run statements over three orders.
func runSums(t *testing.T, statements string) (r *repairRig, file string) {
	r = newFakeRepairRig(t, 0)
	r.order("a", 1)
	r.order("a", 70)
	r.order("b", 70)
	file = r.script(statements)
	r.run(file)
	r.awaitTotals("a=71 b=70")
	return r, file
}

func TestADryRunCountsAndWritesNothing(t *testing.T) {
	t.Parallel()
	t.Run("directory", func(t *testing.T) { countWithoutWrites(t, "") })
	t.Run("topic", func(t *testing.T) { countWithoutWrites(t, "SET 'weir.checkpoint.store' = 'kafka://store';") })
}

func countWithoutWrites(t *testing.T, store string) {
	r := newFakeRepairRig(t, 0)
	for i := range 20 {
		r.order(fmt.Sprint("gone", i), 70)
	}
	r.order("same", 1)
	r.order("less", 1)
	r.order("less", 70)
	r.order("new\nline\u009b", 100)
	r.order(strings.Repeat("long", maxExample), 100)
	before := r.script(store + sumOfAll)
	r.run(before)
	r.awaitInput(before)
	r.says("v1", []string{"stop", before}, exitFine)
	r.crash()

	stored := r.files("/")
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.InitProducerID, kmsg.OffsetCommit, kmsg.CreateTopics} {
		r.fake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			t.Errorf("the dry run has sent %s", key.Name())
			return nil, nil, false
		})
	}
	after := r.script(store + strings.Replace(sumOfAll, "< 100", "<> 70", 1) + copySales)
	printed := string(r.says("v1", []string{"rebuild", after, "--dry-run"}, exitFine, "-totals 1 2 20", "-sales 0 25 0",
		`- {"k":"less","n":71}`, `+ {"k":"less","n":1}`, `new\nline`))
	if strings.Count(printed, "key gone") != 3 || len(printed) > 4*maxExample || strings.Contains(printed, "\u009b") {
		t.Errorf("the examples are not limited or not escaped:\n%s", printed)
	}
	if now := r.files("/"); !slices.Equal(now, stored) {
		t.Errorf("the files were %v, and are %v", stored, now)
	}
}

func TestTheJobWritesTheHistoryOfANewTopic(t *testing.T) {
	t.Parallel()
	r, _ := runSums(t, sumOfAll)
	after, printed := r.script(sumOfSmall+copySales), new(transcript)
	r.printed = printed
	finish := r.roll("rebuild", after, "--yes")
	printed.want(t, "because only the job can write the history")
	r.runWithKills(after)
	finish()
	r.wantFreshResults(sumOfSmall + copySales)
}

func TestAHeadStartInAKafkaStore(t *testing.T) {
	t.Parallel()
	rebuildThrough(t, "SET 'weir.checkpoint.store' = 'kafka://store';")
}

// rebuildThrough takes the statements that choose a store.
func rebuildThrough(t *testing.T, store string) {
	r, _ := runSums(t, store+sumOfAll)
	after := r.script(store + sumOfSmall)
	finish := r.roll("rebuild", after, "--yes")
	r.order("c", 70)
	r.order("a", 1)
	r.awaitTotals("a=72 b=70 c=70")
	r.run(after)
	finish()
	r.wantLogged(adopted)
	r.awaitTotals("a=2")
}

func TestTheJobReplaysIfItsHeadStartIsLost(t *testing.T) {
	t.Parallel()
	r, _ := runSums(t, sumOfAll)
	after := r.script(sumOfSmall)
	finish := r.roll("rebuild", after, "--yes")
	if err := os.Remove(filepath.Join(r.dir, r.files("shared/rebuild-")[0])); err != nil {
		t.Fatal(err)
	}
	r.run(after)
	finish()
	r.wantLogged("missing or damaged")
	r.awaitTotals("a=1")
}

func TestAFailedOrCanceledReplayLeavesTheJobAlone(t *testing.T) {
	t.Parallel()
	r, running := runSums(t, sumOfAll)
	failing := r.script(strings.Replace(sumOfAll, "SUM(amount)", "SUM(CAST(k AS INT))", 1))
	r.says("v1", []string{"rebuild", failing, "--yes"}, exitDecide, "the job is not changed")
	r.awaitNoHeadStart()

	r.meanwhile = func() { r.says("v1", []string{"rebuild", running, "--cancel"}, exitFine, "is canceled") }
	if _, wait := r.background(storesAhead, "rebuild", r.script(sumOfSmall), "--yes"); wait() != exitFailed {
		t.Fatal("the canceled command has not failed")
	}
	r.says("v1", []string{"rebuild", running, "--cancel"}, exitFine, "no rebuild request")
	r.order("b", 1)
	r.awaitTotals("a=71 b=71")
	r.awaitNoHeadStart()
}

// The first round ends while one partition is ahead by more than the TTL.
func TestARoundEndsNoTTLEarly(t *testing.T) {
	t.Parallel()
	r := newFakeRepairRig(t, 0)
	// These records count as recent, however slow the test is.
	orderAt := func(partition int32, second int64) {
		value := fmt.Appendf(nil, `{"k":"a","amount":1,"ms":%d}`, 1_700_000_000_000+1000*second)
		r.kafka.Produce(r.job+"-in", kafkatest.Record{Partition: partition, Value: value, Time: time.Now().Add(time.Minute)})
	}
	orderAt(0, 0)
	orderAt(1, 8)
	r.run(r.script(sumOfAll))
	r.awaitTotals("a=2")

	after := r.script(strings.Replace(sumOfAll, "SELECT", "SELECT /*+ STATE_TTL('orders' = '5 s') */", 1))
	finish := r.roll("rebuild", after, "--yes", "--accept=timing")
	orderAt(0, 4)
	r.run(after)
	finish()
	r.awaitTotals("a=3")
}

func TestOnlyARealRebuildRegistersSchemas(t *testing.T) {
	t.Parallel()
	schemas, err := embedded.StartRegistry()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { schemas.Close() })
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-avro", 1, "cleanup.policy=compact")
	script := func(columns, values string) string {
		return r.script(fmt.Sprintf(`CREATE TABLE framed (k STRING PRIMARY KEY NOT ENFORCED, %s)
  WITH ('connector' = 'upsert-kafka', 'topic' = '%s-avro', 'key.format' = 'raw', 'value.format' = 'avro-confluent',
    'value.avro-confluent.url' = '%s');
INSERT INTO framed SELECT k, %s FROM orders GROUP BY k;`, columns, r.job, schemas.URL(), values))
	}
	before, wider := script("n INT", "SUM(amount)"), script("n INT, m INT", "SUM(amount), MIN(amount)")
	r.order("a", 1)
	r.order("a", 2)
	r.run(before)
	r.awaitInput(before)

	r.says("v1", []string{"rebuild", script("n INT", "MAX(amount)"), "--dry-run"}, exitFine,
		"-avro 1 0 0", `- {"k":"a","n":3}`, `+ {"k":"a","n":2}`)
	r.says("v1", []string{"rebuild", wider, "--dry-run"}, exitFine, "not counted", "registers none")
	finish := r.roll("rebuild", wider, "--yes")
	r.run(wider)
	finish()
	r.wantLogged(adopted)
	r.says("v1", []string{"rebuild", wider, "--dry-run"}, exitFine, "-avro 0 0 0")
}

func TestADryRunCallsNoServiceWithoutConsent(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the service was called")
	}))
	defer service.Close()
	r, _ := runSums(t, sumOfAll)
	calling := r.script("CREATE FUNCTION f(n INT) RETURNS INT WITH ('url' = '" + service.URL + "');" +
		strings.Replace(sumOfAll, "SUM(amount)", "SUM(f(amount))", 1))
	r.says("v1", []string{"rebuild", calling, "--dry-run", "--accept=timing"}, exitDecide,
		"replays the history itself", "also in a dry run", "--accept=calls")
}

func TestAPausedJobShowsItsLag(t *testing.T) {
	t.Parallel()
	r, running := runSums(t, sumOfAll+copySales)
	interrupt, _ := r.background("Start the roll", "rebuild", r.script(sumOfSmall+copySales), "--yes")
	interrupt()
	r.order("a", 1)
	r.kafka.Until("a lag", func(context.Context) error {
		var s jobstatus.Status
		if err := json.Unmarshal(r.says("v1", []string{"status", running, "--output=json"}, exitFine), &s); err != nil {
			return err
		}
		for _, p := range s.Sources {
			if p.HighWatermark > p.Position {
				return nil
			}
		}
		return fmt.Errorf("the sources are %+v", s.Sources)
	})
}
