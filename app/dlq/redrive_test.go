package dlq

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// bed has the topics in, with two partitions, dead and retry.
type bed struct {
	*kafkatest.FakeCluster
	t     *testing.T
	graph *topology.Graph
	// legacy leaves the topic ID out of dead letters.
	legacy bool
}

func newBed(t *testing.T, source, operators, sinks string, settings ...string) *bed {
	t.Helper()
	t.Parallel()
	b := &bed{FakeCluster: kafkatest.Fake(t, kfake.NumBrokers(1)), t: t, graph: compile(t, source, operators, sinks)}
	b.CreateExactTopic("in", 2, settings...)
	b.CreateExactTopic("dead", 1)
	b.CreateExactTopic("retry", 1)
	return b
}

func (b *bed) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bed) queue() *Queue {
	b.t.Helper()
	c, err := scan.Open(b.t.Context(), kafka.Options{Brokers: b.Brokers(), ControlTimeout: kafkatest.Patience})
	b.must(err)
	b.t.Cleanup(c.Close)
	return &Queue{Client: c, Graph: b.graph, Topics: Topics(b.graph), Show: func(string) {}}
}

// input writes values to partition 1 of the input, each with itself as its key, and returns them.
func (b *bed) input(values ...string) []kafkatest.Record {
	b.t.Helper()
	for _, v := range values {
		headers := []record.Header{
			{Key: []byte("h"), Value: []byte(v)}, {Key: []byte("weir.error"), Value: []byte("of another job")},
		}
		b.Produce("in", kafkatest.Record{
			Partition: 1, Key: []byte(v), Value: []byte(v), Headers: headers, Time: time.UnixMilli(4e12 + int64(v[0])),
		})
	}
	all := b.ReadCommitted("in")
	return all[len(all)-len(values):]
}

// letter returns the dead letter that a job writes. A negative offset of r means no origin.
func (b *bed) letter(r kafkatest.Record, step, message string) kafkatest.Record {
	plan := topology.Plan{Job: "j", Sources: []topology.Source{{Name: "in", Topic: "in"}}}
	if !b.legacy {
		plan.Sources[0].TopicID = b.TopicInfo("in").TopicID
	}
	in := record.Record{
		Key: r.Key, Value: r.Value, Headers: r.Headers, Partition: r.Partition, Offset: r.Offset,
		Source: int32(min(r.Offset, 0)),
	}
	dead := plan.DeadLetter(step, &in, errors.New(message))
	return kafkatest.Record{Key: dead.Key, Value: dead.Value, Headers: dead.Headers, Time: r.Time}
}

func (b *bed) reject(step, message string, records ...kafkatest.Record) {
	b.t.Helper()
	for _, r := range records {
		b.Produce("dead", b.letter(r, step, message))
	}
}

// redrive runs a redrive and checks its summary, and the values of all redriven records in topic.
func (b *bed) redrive(o Options, summary, values string) {
	b.t.Helper()
	o.Batch = 2
	r, err := b.queue().Redrive(b.t.Context(), o)
	b.must(err)
	got := fmt.Sprintf("%d now, %d before", r.Redriven, r.Before)
	for _, s := range r.Skipped {
		got += fmt.Sprintf(", %d %s", s.Count, s.Reason)
	}
	for _, name := range r.Unaccepted() {
		got += ", refused: " + name
	}
	if written := b.redriven("in") + b.redriven("retry"); got != summary || written != values {
		b.t.Errorf("%s, with the values %q; want %s, with %q", got, written, summary, values)
	}
}

func (b *bed) redriven(topic string) (values string) {
	for _, r := range b.ReadCommitted(topic) {
		if slices.ContainsFunc(r.Headers, func(h record.Header) bool { return string(h.Key) == "weir.redrive" }) {
			values += string(r.Value)
		}
	}
	return values
}

func (b *bed) list() []*Cause {
	b.t.Helper()
	l, err := b.queue().List(b.t.Context())
	b.must(err)
	return l.Causes
}

func changed(r kafkatest.Record) kafkatest.Record {
	r.Key, r.Value, r.Headers = []byte("new key"), []byte("mapped"), nil
	return r
}

func TestRedriveWritesTheInputRecord(t *testing.T) {
	b := newBed(t, "", filterA+mapAfterA, sinkB)
	in := b.input("a", "b")
	b.reject("other", "too large", changed(in[1]))
	b.redrive(Options{DryRun: true}, "1 now, 0 before", "")
	if b.TopicInfo(ProgressTopic("j")) != nil {
		t.Error("a dry run has created the progress topic")
	}
	b.redrive(Options{}, "1 now, 0 before", "b")
	r := b.ReadCommitted("in")[2]
	if got := fmt.Sprintf("%d %s %s", r.Partition, r.Key, r.Headers); got != "1 b [{h b} {weir.redrive in/1/1}]" ||
		!r.Time.Equal(in[1].Time) {
		t.Errorf("written: %s at %v", got, r.Time)
	}
	b.reject("other", "too large", changed(in[1])) // the job has replayed its input
	b.redrive(Options{}, "0 now, 2 before", "b")
	b.reject("other", "too large", changed(r))
	b.redrive(Options{}, "1 now, 2 before", "bb")
}

func TestRedriveToATopicOfAPattern(t *testing.T) {
	b := newBed(t, "", filterA, sinkA)
	var faults []topology.Fault
	b.graph, faults = topology.Compile(topology.Spec{
		Job: "j",
		Sources: []topology.SourceSpec{
			{Name: "in", TopicPattern: "in|retry", Format: "json", OnError: "dead_letter", DeadLetter: "dead"},
		},
		Operators: []topology.OperatorSpec{{Name: "a", From: []string{"in"}, Args: spectest.Filter("x > 0")}},
		Sinks:     []topology.SinkSpec{{Name: "out", Topic: "out", From: []string{"a"}}},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	b.reject("a", "bad", b.input("a")...)
	b.redrive(Options{}, "1 now, 0 before", "a")
}

func TestSelectionByCause(t *testing.T) {
	b := newBed(t, "", filterA, sinkA)
	in := b.input("a", "b", "c", "d", "e")
	for _, i := range []int{4, 1, 0, 3, 2} {
		b.reject("a", fmt.Sprintf([]string{`"%s" is even`, `"%s" is odd`}[i%2], in[i].Value), in[i])
	}
	b.reject("a", "a window", kafkatest.Record{Offset: -1})
	aborted := b.Transactional("job")
	aborted.Begin().Write("dead", b.letter(in[0], "a", "aborted")).Abort()
	causes := b.list()
	if c := causes[0]; len(causes) != 3 || c.Count != 3 || c.Error != `"…" is even` || !c.First.Equal(in[0].Time) ||
		!c.Last.Equal(in[4].Time) {
		t.Fatalf("%d causes, the first is %+v", len(causes), c)
	}
	odd := Options{Causes: []string{causes[1].ID}}
	b.redrive(odd, "2 now, 0 before", "bd")
	b.redrive(odd, "0 now, 2 before", "bd")
	if c := b.list()[2]; c.ID != causes[1].ID || c.Redriven != 2 {
		t.Errorf("the redriven cause is %+v", c)
	}
	b.redrive(Options{}, "3 now, 2 before, 1 no_origin", "bdace")
	if _, err := b.queue().Redrive(t.Context(), Options{Causes: []string{"typo"}}); !errors.As(err,
		new(*UnknownCauseError)) {
		t.Errorf("an unknown cause: %v", err)
	}
}

func TestBranches(t *testing.T) {
	b := newBed(t, "", filterA+","+filterB, twoSinks)
	in := b.input("a", "b", "c")
	b.reject("a", "bad", in[0])
	b.reject("b", "bad", in[0])
	b.redrive(Options{}, "2 now, 0 before", "a")
	b.reject("a", "bad", in[1])
	b.redrive(Options{}, "0 now, 2 before, refused: duplicates", "a")
	b.redrive(Options{To: "in"}, "0 now, 2 before, refused: duplicates", "a")
	b.redrive(Options{Accept: []string{Duplicates}}, "1 now, 2 before", "ab")
	b.reject("a", "bad", in[2])
	b.redrive(Options{To: "retry"}, "1 now, 3 before", "abc")
	if got := b.redriven("retry"); got != "c" {
		t.Errorf("retry has %q", got)
	}
}

func TestRecordThatDeduplicateHasSeen(t *testing.T) {
	b := newBed(t, "", dedupA+mapAfterA, sinkB)
	in := b.input("a", "b", "c")
	b.reject("b", "bad", in[0], in[0], in[1])
	b.redrive(Options{Accept: []string{Duplicates}}, "0 now, 0 before, refused: dropped", "")
	b.redrive(Options{Accept: []string{Dropped}}, "3 now, 0 before", "ab")
	b.redrive(Options{To: "retry"}, "0 now, 3 before", "ab")
	b.reject("b", "bad", in[2])
	b.redrive(Options{To: "retry", Again: true}, "4 now, 0 before", "ababc")
	b.redrive(Options{}, "0 now, 4 before", "ababc")
}

func TestOldRecordsAreARisk(t *testing.T) {
	b := newBed(t, timed, hopping+"}", sinkA, "cleanup.policy=compact")
	b.reject("a.key", "bad", b.input("a")...)
	b.redrive(Options{}, "0 now, 0 before, refused: late, refused: overwrites", "")
	b.redrive(Options{Accept: []string{Late, Overwrites}}, "1 now, 0 before", "a")
}

func TestOldResultsAreARisk(t *testing.T) {
	const refused, written = "0 now, 0 before, refused: overwrites", "1 now, 0 before"
	for _, c := range []struct{ name, operator, policy, summary string }{
		{"a compacted output", "filter: x > 0", "compact", refused},
		{"an ordinary output", "filter: x > 0", "delete", written},
		{"the table of a keyed operator", "key: k, deduplicate: {within: 1s}, table: true", "delete", refused},
		{"an aggregate", "key: k, aggregate: {n: sum(x)}, table: true", "compact", written},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBed(t, "", "a: {from: in, "+c.operator+"}", sinkA)
			b.CreateExactTopic("out", 1, "cleanup.policy="+c.policy)
			b.reject("a", "bad", b.input("a")...)
			b.redrive(Options{DryRun: true}, c.summary, "")
		})
	}
}

func TestRecreatedInput(t *testing.T) {
	for _, legacy := range []bool{false, true} {
		t.Run(fmt.Sprint("legacy=", legacy), func(t *testing.T) {
			b := newBed(t, "", filterA+mapAfterA, sinkB)
			b.legacy = legacy
			in := b.input("a", "b", "c", "d")
			b.reject("a", "bad", in[0])
			b.reject("other", "bad", changed(in[0]))
			b.redrive(Options{}, "2 now, 0 before", "a")
			b.reject("a", "bad", in[1], in[1])
			b.reject("other", "bad", changed(in[2]))
			truncated := b.letter(in[3], "a", "bad")
			truncated.Headers = append(truncated.Headers, record.Header{Key: []byte("weir.truncated"), Value: []byte("9")})
			b.Produce("dead", truncated)
			b.Endpoint.DeleteTopic("in")
			b.CreateExactTopic("in", 2)
			b.reject("a", "bad", b.input("w", "x", "y", "z")[0])
			b.redrive(Options{}, "1 now, 2 before, 2 gone_with_copy, 2 gone", "w")
			b.redrive(Options{Accept: []string{Copies}}, "2 now, 3 before, 2 gone", "wb")
			b.redrive(Options{Accept: []string{Copies}}, "0 now, 5 before, 2 gone", "wb")
		})
	}
}

func TestCompactedInput(t *testing.T) {
	b := newBed(t, "", filterA, sinkA, "cleanup.policy=compact")
	b.reject("a", "bad", b.input("a", "b")...)
	b.input("a", "c")
	b.Compact()
	b.redrive(Options{To: "retry"}, "1 now, 0 before, 1 gone_with_copy", "b")
}

func TestUnusableRecordsAreReported(t *testing.T) {
	b := newBed(t, "", filterA, sinkA)
	b.CreateExactTopic("small", 1, "max.message.bytes=1000")
	in := b.input(strings.Repeat("a", 400))
	forged, foreign := b.letter(in[0], "a", "bad"), b.letter(in[0], "a", "bad")
	for i, h := range forged.Headers {
		switch string(h.Key) {
		case "weir.topic":
			forged.Headers[i].Value = []byte("dead")
		case "weir.job":
			foreign.Headers[i].Value = []byte("another")
		}
	}
	b.Produce("dead", forged, foreign, kafkatest.Record{Value: []byte("no letter")}, b.letter(in[0], "a", "bad"))
	b.redrive(Options{To: "small"}, "0 now, 0 before, 1 unknown_topic, 1 too_large", "")
	if l, err := b.queue().List(t.Context()); err != nil || l.Foreign != 2 {
		t.Errorf("%+v, %v", l, err)
	}
}

func TestProgressMustNotExpire(t *testing.T) {
	b := newBed(t, "", filterA, sinkA)
	b.reject("a", "bad", b.input("a")...)
	b.CreateExactTopic(ProgressTopic("j"), 1, "cleanup.policy=compact,delete")
	if _, err := b.queue().Redrive(t.Context(), Options{Batch: 1}); err == nil ||
		!strings.Contains(err.Error(), "would expire") {
		t.Errorf("with a retention: %v", err)
	}
	b.Endpoint.DeleteTopic(ProgressTopic("j"))
	b.redrive(Options{}, "1 now, 0 before", "a")
	b.must(b.DeleteRecords(ProgressTopic("j"), 0, 1))
	if _, err := b.queue().Redrive(t.Context(), Options{Batch: 1}); !errors.Is(err, errProgressLost) {
		t.Errorf("after a deletion: %v", err)
	}
}

// A second run overtakes the first at each kind of request: before it fences, writes and commits.
func TestTwoRunsAtOnce(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.InitProducerID, kmsg.Produce, kmsg.EndTxn} {
		t.Run(key.Name(), func(t *testing.T) {
			b := newBed(t, "", filterA, sinkA)
			in := b.input("a", "b", "c", "d")
			b.reject("a", "bad", in[:3]...)
			held, release, first := make(chan struct{}), make(chan struct{}), make(chan error, 1)
			holding := false
			b.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				if !holding {
					holding = true
					b.SleepControl(func() { close(held); <-release })
				}
				return nil, nil, false
			})
			q := b.queue()
			go func() {
				_, err := q.Redrive(t.Context(), Options{Batch: 1})
				first <- err
			}()
			<-held
			_, err := b.queue().Redrive(t.Context(), Options{Batch: 1})
			b.reject("a", "bad", in[3]) // behind the end offsets of both
			close(release)
			if firstErr := <-first; err != nil || errors.Is(firstErr, ErrFenced) != (key != kmsg.InitProducerID) {
				t.Errorf("the first run: %v; the second: %v", firstErr, err)
			}
			b.redrive(Options{DryRun: true}, "1 now, 3 before", "abc")
		})
	}
}

func TestATableDropsOnlyItsCurrentRow(t *testing.T) {
	b := newBed(t, ", table: true", filterA, sinkA)
	b.reject("a", "bad", b.input("a", "b")...)
	r, err := b.queue().Redrive(t.Context(), Options{DryRun: true, Batch: 2})
	b.must(err)

	i := slices.IndexFunc(r.Risks, func(risk Risk) bool { return risk.Name == Dropped })
	if i < 0 || !strings.Contains(r.Risks[i].Reason, "can replace a newer row") {
		t.Errorf("the risks are %+v", r.Risks)
	}
	if r.Refused != 2 {
		t.Errorf("%d dead letters count as refused, want 2", r.Refused)
	}
}
