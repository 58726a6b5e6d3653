package deliver

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/deliver/destination"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/topology"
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

func appendingAt(offset cursorAt) target { return target{to: offset, kind: "files", batch: 10} }

func upsertingAt(offset cursorAt) target {
	return target{to: offset, kind: "postgres", batch: 10, keyed: true, needsAllKeys: true}
}

// wantReport reads the topic out until it ends or halts. want is a part of the warnings and errors,
// or "" if there must be none.
func wantReport(t *testing.T, f *kafkatest.FakeCluster, to target, want string, acceptLoss ...string) {
	t.Helper()
	s := &settings.Settings{Logger: slog.New(slog.DiscardHandler), AcceptLoss: acceptLoss}
	s.Kafka.Brokers, s.Timeouts.Start = f.Brokers(), time.Minute
	r := &reader{target: to, settings: s, sink: &topology.SinkNode{Name: "s", Topic: "out"}, logger: s.Logger, width: 1}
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
		t.Errorf("%s at %v reports %q, want %q", to.kind, to.to, got, want)
	}
	if incomplete := status.Deliveries[0].Incomplete; incomplete != strings.Contains(got, "may lack records") {
		t.Errorf("Incomplete is %t beside the report %q", incomplete, got)
	}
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
	wantReport(t, f, upsertingAt(0), "restart with --accept-loss=out")
	wantReport(t, f, upsertingAt(0), warning, "out")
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
