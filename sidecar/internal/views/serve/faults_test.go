package serve

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/tests/kafkatest"
)

func TestACutThatCompactionHasPassedIsNotServed(t *testing.T) {
	j := newJob(t)
	j.commit(row{ID: "a", N: 1})
	passed := j.commit(row{ID: "b", N: 1})
	j.commit(row{ID: "b", N: 2})
	j.commit(row{ID: "c", N: 1})
	j.kafka.Compact()

	in := j.instance()
	in.known.Store(passed)
	in.eventually("/v/b?timeout=0", "compaction has passed")
	wantRows(t, in.reach(j.commit(burst()...)).Rows, row{ID: "a", N: 1}, row{ID: "b", N: 2}, row{ID: "c", N: 1})
	if got := in.loads.Load(); got != 1 {
		t.Errorf("%d loads, want the first one to catch up", got)
	}
}

func TestALaggingViewMissesNoTombstone(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.reach(j.commit(row{ID: "a", N: 1}, row{ID: "b", N: 1}))
	c := newClient(t, "")
	c.connect(in)
	c.reach(j.last)

	j.commit(row{ID: "b", N: deleted})
	last := j.commit(row{ID: "c", N: 1})
	j.kafka.Compact()
	wantRows(t, in.reach(last).Rows, row{ID: "a", N: 1}, row{ID: "c", N: 1})
	wantRows(t, c.reach(j.last), row{ID: "a", N: 1}, row{ID: "c", N: 1})
	c.wantResets("start", "expired")
}

// kfake ignores the lag. It removes a tombstone, whose offset then looks unused.
func TestAnUnusedOffsetWithinTheLagCausesNoLoad(t *testing.T) {
	for lag, loads := range map[string]int32{"3600000": 1, "0": 2} {
		j := newJob(t, "min.compaction.lag.ms="+lag)
		in := j.instance()
		in.reach(j.commit(row{ID: "a", N: 1}))

		j.kafka.Produce(j.topic, row{ID: "x", N: deleted}.record())
		last := j.commit(row{ID: "b", N: 1})
		j.kafka.Compact()
		wantRows(t, in.reach(last).Rows, row{ID: "a", N: 1}, row{ID: "b", N: 1})
		if got := in.loads.Load(); got != loads {
			t.Errorf("with the lag %s: %d loads, want %d", lag, got, loads)
		}
	}
}

// kfake ignores the lag, as if it had been raised after the compaction.
func TestTheLagExplainsNoGapFromBeforeTheLoad(t *testing.T) {
	j := newJob(t, "min.compaction.lag.ms=3600000")
	j.commit(row{ID: "d", N: 1})
	j.kafka.Produce(j.topic, row{ID: "x", N: 1}.record())
	passed := j.commit(row{ID: "b", N: 1})
	j.commit(row{ID: "x", N: 2})
	j.kafka.Compact()

	in := j.instance()
	in.known.Store(passed)
	in.eventually("/v/x?timeout=0", "compaction has passed")
}

func TestAViewFarBehindIsLoadedAgain(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.reach(j.commit(row{ID: "a", N: 1}, row{ID: "b", N: 1}))
	for _, step := range []struct{ changes, loads int }{{100, 1}, {10_000, 2}, {2200, 2}} {
		backlog := []row{{ID: "b", N: deleted}}
		for n := range step.changes {
			backlog = append(backlog, row{ID: "c", N: n + 1})
		}
		wantRows(t, in.reach(j.commit(backlog...)).Rows, row{ID: "a", N: 1}, row{ID: "c", N: step.changes})
		if got := int(in.loads.Load()); got != step.loads {
			t.Fatalf("after %d changes: %d loads, want %d", step.changes, got, step.loads)
		}
	}
}

// burst returns enough changes of row c to leave a small view far behind.
func burst() []row { return slices.Repeat([]row{{ID: "c", N: 1}}, 10_000) }

func TestAViewFarBehindKeepsTheRowsThatKafkaHasTrimmed(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.reach(j.commit(row{ID: "a", N: 1}))
	if err := j.kafka.DeleteRecords(j.topic, 1, 1); err != nil {
		t.Fatal(err)
	}
	wantRows(t, in.reach(j.commit(burst()...)).Rows, row{ID: "a", N: 1}, row{ID: "c", N: 1})
}

func TestATrimCausesALoadOnlyIfItMayHideARecord(t *testing.T) {
	a, b := row{ID: "a", N: 1}, row{ID: "b", N: 1}
	for _, hidden := range [][]row{nil, {{ID: "a", N: deleted}}} {
		j := newJob(t)
		first, second := j.commit(a), j.commit()
		first.Written.Topics[0].Ends[1] = 1 // a job's cut ends before the marker
		second.Written.Topics[0].Ends[1] = 1
		j.txn.Begin().Write(j.topic, b.record()).Abort()
		end := j.commit(hidden...).Written.Topics[0].Ends[1]
		in := j.instance(func(o *Options) { o.markerTimeout = maxTimeout })
		in.reach(first)
		in.reach(second) // the follower has read the markers in between
		if err := j.kafka.DeleteRecords(j.topic, 1, end); err != nil {
			t.Fatal(err)
		}

		got := in.reach(j.commit(b))
		wantRows(t, got.Rows, []row{a, b}[len(hidden):]...)
		if (got.Incomplete == "") != (hidden == nil) {
			t.Errorf("with the hidden rows %v, incomplete is %q", hidden, got.Incomplete)
		}
	}
}

func TestADamagedTopicIsReported(t *testing.T) {
	j := newJob(t)
	j.commit(row{ID: "a", N: 1}, row{ID: "xx", N: 1})
	j.kafka.Produce(j.topic, kafkatest.Record{Value: []byte("{")})
	m := j.commit(row{ID: "b", N: 1})
	m.Written.Topics[0].Rekeyed = 1
	m.Written.Revision = "former"
	if err := j.kafka.DeleteRecords(j.topic, 1, 2); err != nil {
		t.Fatal(err)
	}

	in := j.instance()
	got := in.reach(m)
	wantRows(t, got.Rows, row{ID: "b", N: 1}, row{ID: "xx", N: 1})
	for _, part := range []string{"deleted the start", "partitions of the keys", j.topic + "/0/2", "another revision"} {
		if !strings.Contains(got.Incomplete, part) || !strings.Contains(fmt.Sprint(in.Warnings()), part) {
			t.Errorf("%q and %q must have %q", got.Incomplete, in.Warnings(), part)
		}
	}
}

func TestARowThatCannotBeDecodedIsNotServedAsMissing(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.reach(j.commit(row{ID: "a", N: 1}, row{ID: "xx", N: 1}))
	j.kafka.Produce(j.topic, kafkatest.Record{Key: []byte("xx"), Value: []byte("{")})
	in.known.Store(j.commit(row{ID: "b", N: 1}))
	in.eventually("/v/b", `"n":1`)

	for _, target := range []string{"/v/xx", "/v", "/v?n=1"} {
		in.expect(target, 503, "cannot be decoded, so the row of its key is unknown; write a valid record or a tombstone")
	}
	in.expect("/v/a", 200, `"n":1`)

	j.kafka.Produce(j.topic, kafkatest.Record{Key: []byte("xx")})
	got := in.reach(j.commit(row{ID: "b", N: 2}))
	wantRows(t, got.Rows, row{ID: "a", N: 1}, row{ID: "b", N: 2})
	if got.Incomplete != "" {
		t.Errorf("the view stays incomplete: %s", got.Incomplete)
	}
}

func TestAViewRecoversWhenManyKeysAreCorrected(t *testing.T) {
	j := newJob(t)
	var malformed []kafkatest.Record
	var corrected []row
	for i := range 3000 {
		r := row{ID: fmt.Sprint("k", i), N: 1}
		broken := r.record()
		broken.Value = []byte("{")
		malformed, corrected = append(malformed, broken), append(corrected, r)
	}
	j.kafka.Produce(j.topic, malformed...)
	in := j.instance()
	in.known.Store(j.commit(corrected[:2999]...))
	in.expect("/v/k0?timeout=1m&min_checkpoint=1", 200, `"n":1`)
	in.expect("/v/k2999", 503, "the row of its key is unknown")

	m := j.commit(corrected[2999])
	for _, reader := range []*instance{in, j.instance()} {
		if got := reader.reach(m); got.Incomplete != "" {
			t.Errorf("the view stays incomplete: %s", got.Incomplete)
		}
		reader.expect("/v/k2999", 200, `"n":1`)
	}
}

func TestARecreatedTopicReplacesTheRows(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.reach(j.commit(row{ID: "a", N: 1}))
	c := newClient(t, "")
	c.connect(in)
	c.reach(j.last)

	j.kafka.Endpoint.DeleteTopic(j.topic)
	j.kafka.CreateExactTopic(j.topic, 2)
	j.txn = j.kafka.Transactional("again")
	in.reach(j.commit(row{ID: "b", N: 1}))
	wantRows(t, c.reach(j.last), row{ID: "b", N: 1})
	c.wantResets("start", "changed")
}

func TestReadsGoOnWithoutTheTopic(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.reach(j.commit(row{ID: "a", N: 1}))

	var allowed atomic.Bool
	j.kafka.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		j.kafka.KeepControl()
		denial := r.ResponseKind().(*kmsg.FetchResponse)
		denial.ErrorCode = kerr.TopicAuthorizationFailed.Code
		return denial, nil, !allowed.Load()
	})
	second := j.commit(row{ID: "a", N: 2})
	in.known.Store(second)
	in.eventually("", "needs the Read ACL on topic "+j.topic)
	in.expect("/v/a", 200, `"n":1`)
	allowed.Store(true)
	wantRows(t, in.reach(second).Rows, row{ID: "a", N: 2})

	third := j.commit(row{ID: "a", N: 3})
	j.kafka.Cluster.Close()
	in.known.Store(third)
	in.expect("/v/a?min_checkpoint=3&timeout=100ms", 503, "is at checkpoint 2")
	in.expect("/v/a", 200, `"n":2`)
}

func TestAViewFetchesItsRowsWithTheRack(t *testing.T) {
	j := newJob(t)
	j.kafka.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		j.kafka.KeepControl()
		denial := r.ResponseKind().(*kmsg.FetchResponse)
		denial.ErrorCode = kerr.TopicAuthorizationFailed.Code
		return denial, nil, r.(*kmsg.FetchRequest).Rack != "b"
	})
	in := j.instance(func(o *Options) { o.Kafka.Rack = "b" })
	in.reach(j.commit(row{ID: "a", N: 1}))
	wantRows(t, in.reach(j.commit(row{ID: "a", N: 2})).Rows, row{ID: "a", N: 2})
}

// wideRows returns rows of 100 kB each.
func wideRows(count, n int) (rows []row) {
	for i := range count {
		rows = append(rows, row{ID: fmt.Sprintf("%03d", i), N: n, Pad: strings.Repeat("x", 100_000)})
	}
	return rows
}

func TestAViewSurvivesTheLossOfItsDirectory(t *testing.T) {
	j := newJob(t)
	in := j.instance()
	in.reach(j.commit())
	if err := os.RemoveAll(in.dir); err != nil {
		t.Fatal(err)
	}
	m := j.commit(wideRows(30, 1)...)
	in.known.Store(m)
	in.eventually("/v/a?timeout=0", "cannot be loaded")

	if err := os.Mkdir(in.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	wantRows(t, in.reach(m).Rows, wideRows(30, 1)...)
}
