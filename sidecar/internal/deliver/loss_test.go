package deliver

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// cursorAt is a destination that takes all records. It has stored this offset, or none if it is 0.
type cursorAt int64

func (c cursorAt) Writer(int32) destination.Writer { return c }
func (cursorAt) Close()                            {}

func (c cursorAt) Resume(_ context.Context, first record.Position, _ []int64) (record.Position, error) {
	if c > 0 {
		first.Offset, first.LeaderEpoch = int64(c), 0
	}
	return first, nil
}

func (cursorAt) Write(_, _ context.Context, b destination.Batch) (destination.Progress, error) {
	return destination.Progress{Taken: len(b.Records), Cursor: b.Next}, nil
}

// failingFill is an empty destination whose writes fail.
type failingFill struct{ cursorAt }

func (f failingFill) Writer(int32) destination.Writer { return f }

func (failingFill) Write(_, _ context.Context, _ destination.Batch) (destination.Progress, error) {
	return destination.Progress{}, os.ErrClosed
}

func appendingAt(offset cursorAt) target {
	return target{to: offset, Target: destination.Target{Key: "files", Batch: 10}}
}

func upsertingAt(offset cursorAt) target {
	return target{to: offset, Target: destination.Target{Key: "postgres", Batch: 10, Keyed: true, NeedsAllKeys: true}}
}

// lossJob runs attempts that share a checkpoint store.
type lossJob struct {
	t           *testing.T
	kafka       *kafkatest.FakeCluster
	dir         string // of the checkpoint store
	catalog     *checkpoint.Catalog
	partitioner string
}

func newLossJob(t *testing.T, f *kafkatest.FakeCluster) *lossJob {
	dir := t.TempDir()
	store, err := checkpoint.NewDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	catalog, err := checkpoint.NewCatalog(store, "j")
	if err != nil {
		t.Fatal(err)
	}
	return &lossJob{t, f, dir, catalog, "murmur2"}
}

// wantReport runs the first attempt of a new job.
func wantReport(t *testing.T, f *kafkatest.FakeCluster, to target, want string, acceptLoss ...string) string {
	t.Helper()
	return newLossJob(t, f).wantReport(to, want, acceptLoss...)
}

// wantReport reads the topic out until it ends or halts. want is a part of the warnings and errors,
// or "" if there must be none. It returns them all.
func (j *lossJob) wantReport(to target, want string, acceptLoss ...string) string {
	t, f := j.t, j.kafka
	t.Helper()
	c, err := config.Parse("p.yaml", []byte(`{version: 1, job: j, sources: {in: {topic: in, format: json}},
  sinks: {s: {from: in, topic: out, partitioner: `+j.partitioner+`}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}

	s := &settings.Settings{Logger: slog.New(slog.DiscardHandler), AcceptLoss: acceptLoss}
	s.Kafka.Network = virtual.NetworkOf(t)
	s.Kafka.Brokers, s.Timeouts.Start = f.Brokers(), time.Minute
	r := newReader(s, &c.Graph.Sinks[0], to)
	r.catalog, r.width = j.catalog, len(f.Offsets("out"))
	p := r.add(unknownCursors(r.sink, 1)[0])

	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	running.Go(func() { r.run(ctx, ctx) })

	end := f.Offsets("out")[0].High
	f.Until("the end of the topic", func(context.Context) error {
		if now := p.progress(); now.cursor.Offset < end && now.problem == nil {
			return fmt.Errorf("the cursor is %d", now.cursor.Offset)
		}
		return nil
	})

	var status jobstatus.Status
	(&Group{readers: []*reader{r}}).Fill(&status)
	got := strings.Join(status.Warnings, "\n") + status.Deliveries[0].Error
	if !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("%s at %v reports %q, want %q", to.Key, to.to, got, want)
	}
	if incomplete := status.Deliveries[0].Incomplete; incomplete != strings.Contains(got, "may lack records") {
		t.Errorf("Incomplete is %t beside the report %q", incomplete, got)
	}
	return got
}

// offered returns the value of --accept-loss in a report.
func offered(t *testing.T, report string) string {
	t.Helper()
	return consenttest.Values(t, report, "--accept-loss=out")[0]
}

// topicWith creates the topic out. Each letter is a key, and a capital one is its tombstone. Spaces
// separate the record batches.
func topicWith(t *testing.T, batches string, age time.Duration, config ...string) *kafkatest.FakeCluster {
	f := kafkatest.Fake(t)
	f.CreateExactTopic("out", 1, config...)
	for batch := range strings.FieldsSeq(batches) {
		var records []kafkatest.Record
		for letter := range strings.SplitSeq(batch, "") {
			r := kafkatest.Record{Key: []byte(strings.ToLower(letter)), Time: time.Now().Add(-age)}
			if string(r.Key) == letter {
				r.Value = []byte("{}")
			}
			records = append(records, r)
		}
		f.Produce("out", records...)
	}
	return f
}

func TestAFillFromATopicWithoutItsBeginning(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a b c", 0)
	wantReport(t, f, upsertingAt(0), "")

	if err := f.DeleteRecords("out", 0, 2); err != nil {
		t.Fatal(err)
	}
	const warning = "may lack records of out-0: the destination starts at offset 2"
	flag := offered(t, wantReport(t, f, upsertingAt(0), "restart with"))
	wantReport(t, f, upsertingAt(0), warning, flag)
	wantReport(t, f, appendingAt(0), warning)
	wantReport(t, f, upsertingAt(2), "")
}

func TestAppendingFromACompactedTopic(t *testing.T) {
	t.Parallel()
	for _, batches := range []string{"a b b z", "a cbd b z"} {
		f := topicWith(t, batches, 0, "cleanup.policy=compact")
		wantReport(t, f, appendingAt(1), "topic out is compacted")

		f.Compact()
		wantReport(t, f, appendingAt(1), "compaction has removed records from offset")
		wantReport(t, f, upsertingAt(1), "")
	}
}

func TestTransactionsLeaveNoGap(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a", 0)
	producer := f.Transactional("other")
	producer.Begin().Write("out", kafkatest.Record{Value: []byte("{}")}).Abort()
	producer.Begin().Write("out", kafkatest.Record{Value: []byte("{}")}).Commit()
	wantReport(t, f, appendingAt(0), "")
}

func TestATombstoneExpiresBeforeItIsRead(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a b B c z", 2*time.Hour, "cleanup.policy=compact", "delete.retention.ms=3600000")
	wantReport(t, f, upsertingAt(2), "")

	f.Compact()
	wantReport(t, f, upsertingAt(2), "deleted rows may remain")
	wantReport(t, f, upsertingAt(3), "")
	wantReport(t, f, upsertingAt(0), "")
}

func TestALossIsReportedUntilItIsAcceptedOrRepaired(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a b B c z", 2*time.Hour, "cleanup.policy=compact", "delete.retention.ms=3600000")
	f.Compact()
	j := newLossJob(t, f)

	j.wantReport(upsertingAt(2), "deleted rows may remain")
	flag := offered(t, j.wantReport(upsertingAt(4), "ends this warning"))
	j.wantReport(upsertingAt(4), "", flag)
	j.wantReport(upsertingAt(4), "")

	j.wantReport(upsertingAt(2), "deleted rows may remain")
	j.wantReport(upsertingAt(0), "")
	j.wantReport(upsertingAt(4), "")
}

func TestARestartDuringAFillMissesNoDelete(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a b B c z", 2*time.Hour, "cleanup.policy=compact", "delete.retention.ms=3600000")
	f.Compact()
	j := newLossJob(t, f)

	interrupted := upsertingAt(0)
	interrupted.to = failingFill{}
	j.wantReport(interrupted, os.ErrClosed.Error())
	j.wantReport(upsertingAt(1), "")

	// After the fill, the same cursor is that of a backup.
	f.Produce("out", kafkatest.Record{Key: []byte("y"), Value: []byte("{}")})
	j.wantReport(upsertingAt(5), "")
	j.wantReport(upsertingAt(1), "deleted rows may remain")
}

func TestAnAcceptedStartDoesNotHaltAgain(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a b c", 0)
	j := newLossJob(t, f)
	for _, start := range []int64{1, 2} {
		if err := f.DeleteRecords("out", 0, start); err != nil {
			t.Fatal(err)
		}
		flag := offered(t, j.wantReport(upsertingAt(0), "restart with"))
		j.wantReport(upsertingAt(0), "may lack records", flag)
		j.wantReport(upsertingAt(0), "may lack records")
	}
}

func TestAFillFromATopicThatHasGainedPartitions(t *testing.T) {
	t.Parallel()
	// Of two partitions, murmur2 gives the key d the second one, and crc32 does so for the key a.
	for _, c := range []struct {
		keys, partitioner, policy string
		age                       time.Duration
		want                      string
	}{
		{"a d", "murmur2", "compact", 2 * time.Hour, "the key at offset 1 has moved to partition 1"},
		{"d a", "crc32", "compact", 2 * time.Hour, "the key at offset 1 has moved to partition 1"},
		{"a D", "murmur2", "compact", 2 * time.Hour, ""},
		{"a d", "murmur2", "compact", 0, ""},
		{"a d", "murmur2", "delete", 2 * time.Hour, ""},
	} {
		f := topicWith(t, c.keys, c.age, "cleanup.policy="+c.policy, "delete.retention.ms=3600000")
		f.AddPartitions("out", 2)
		j := newLossJob(t, f)
		j.partitioner = c.partitioner
		j.wantReport(upsertingAt(0), c.want)
	}
}

func TestDeliveryContinuesOnceTheNamedLossNotesAreRemoved(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a b c", 0)
	for _, kind := range []string{"losses", "losses-backup"} {
		j := newLossJob(t, f)
		if err := j.catalog.Notes(kind).Create(t.Context(), "postgres out 0", `{"version":1,"dest`); err != nil {
			t.Fatal(err)
		}
		named := "notes/" + kind
		j.wantReport(upsertingAt(0), named+" in the checkpoint store is damaged; remove it")

		if err := os.RemoveAll(filepath.Join(j.dir, "j", named)); err != nil {
			t.Fatal(err)
		}
		j.wantReport(upsertingAt(0), "")
	}
}

func TestALossNoteOfVersion1(t *testing.T) {
	golden, err := os.ReadFile("testdata/loss-1.json")
	if err != nil {
		t.Fatal(err)
	}

	began := time.Date(2026, 1, 31, 8, 0, 0, 0, time.UTC)
	want := lossNote{lossNoteVersion, "postgres", "out", 2, history{began, 90, 7, "records are gone", time.Time{}}}
	var got lossNote
	if err := json.Unmarshal(golden, &got); err != nil || got != want {
		t.Errorf("read %+v: %v", got, err)
	}
	if text, err := json.Marshal(want); err != nil || string(text)+"\n" != string(golden) {
		t.Errorf("wrote %s: %v", text, err)
	}
}

func TestAConsentCoversOneGapOfADestination(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a b c d e", 0)
	j := newLossJob(t, f)
	deleteUpTo := func(offset int64) {
		if err := f.DeleteRecords("out", 0, offset); err != nil {
			t.Fatal(err)
		}
	}
	const gap = "were deleted before they were delivered"
	deleteUpTo(2)
	flag := offered(t, j.wantReport(appendingAt(1), gap))
	j.wantReport(appendingAt(1), gap, "out")

	// Retention goes on, and the job crashes before the destination has stored its cursor.
	for _, offset := range []int64{3, 4} {
		deleteUpTo(offset)
		j.wantReport(appendingAt(1), "", flag)
	}

	f.Produce("out", kafkatest.Record{Value: []byte("{}")}, kafkatest.Record{Value: []byte("{}")})
	deleteUpTo(6)
	next := offered(t, j.wantReport(appendingAt(5), gap, flag))
	j.wantReport(appendingAt(5), "", flag, next)
}

func TestAConsentDoesNotCoverAnEmptiedOrOlderDestination(t *testing.T) {
	t.Parallel()
	f := topicWith(t, "a b c d e f", 0)
	j := newLossJob(t, f)
	const gap = "were deleted before they were delivered"
	if err := f.DeleteRecords("out", 0, 3); err != nil {
		t.Fatal(err)
	}
	flag := offered(t, j.wantReport(upsertingAt(2), gap))
	j.wantReport(upsertingAt(2), "", flag)

	j.wantReport(upsertingAt(1), gap, flag)
	next := offered(t, j.wantReport(upsertingAt(0), "the table would lack the keys", flag))
	j.wantReport(upsertingAt(0), "may lack records", flag, next)
}

func TestTheStoredFormOfAConsent(t *testing.T) {
	golden, err := os.ReadFile("testdata/consent-1.json")
	if err != nil {
		t.Fatal(err)
	}
	var got consentNote
	want := consentNote{1, "postgres", record.TopicID{1}, "out", 2, 3, 7, 40}
	if err := json.Unmarshal(golden, &got); err != nil || got != want {
		t.Errorf("got %+v and %v", got, err)
	}
}
