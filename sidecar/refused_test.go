package sidecar_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// refusing is a job that copies one input partition to a topic that does not take everything.
type refusing struct {
	*bench
	out, dead string
}

func newRefusing(t *testing.T, e *kafkatest.Endpoint, policy string, out, dead []string) *refusing {
	t.Helper()
	r := &refusing{
		bench: newBench(t, e, statestore.Memory), out: e.CreateTopic("out", 1, out...),
		dead: e.CreateTopic("dead", 3, dead...),
	}
	r.in = e.CreateTopic("in", 1, "message.timestamp.type=CreateTime")
	source := topology.SourceSpec{Name: "src", Topic: r.in, OnError: policy}
	if policy == "dead_letter" {
		source.DeadLetter = r.dead
	}
	graph, faults := topology.Compile(topology.Spec{
		Job: r.settings.Job, Sources: []topology.SourceSpec{source},
		Sinks: []topology.SinkSpec{{Name: "copy", Topic: r.out, From: []string{"src"}}},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	r.settings.Graph = graph
	return r
}

// send produces n records of 1 kB whose key is their offset. change may spoil each.
func (r *refusing) send(n int, change func(offset int, r *kafkatest.Record)) {
	records := make([]kafkatest.Record, n)
	for i := range records {
		records[i] = kafkatest.Record{Key: fmt.Append(nil, i), Value: bytes.Repeat([]byte("x"), 1000)}
		change(i, &records[i])
	}
	r.e.Produce(r.in, records...)
}

// expect runs the job until it has written all but the refused records, in order and once each. It
// returns the dead letters by their offset in the input, and the number of restarts.
func (r *refusing) expect(n int, refused ...int) (letters map[string]kafkatest.Record, restarts int) {
	r.t.Helper()
	var want, got []string
	for i := range n {
		if !slices.Contains(refused, i) {
			want = append(want, fmt.Sprint(i))
		}
	}
	r.start()
	r.e.Until("all results", func(context.Context) error {
		if have := len(r.e.ReadCommitted(r.out)); have < len(want) {
			return fmt.Errorf("%d of %d; the job is %s", have, len(want), r.job.Status().State)
		}
		return nil
	})
	r.stop()
	for _, result := range r.e.ReadCommitted(r.out) {
		got = append(got, string(result.Key))
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("results %v, want %v", got, want)
	}
	letters = map[string]kafkatest.Record{}
	for _, letter := range r.e.ReadCommitted(r.dead) {
		if _, twice := letters[header(letter, "weir.offset")]; twice {
			r.t.Errorf("two dead letters for offset %s", header(letter, "weir.offset"))
		}
		letters[header(letter, "weir.offset")] = letter
	}
	return letters, len(r.job.Status().Failures)
}

func header(r kafkatest.Record, name string) string {
	for _, h := range r.Headers {
		if string(h.Key) == name {
			return string(h.Value)
		}
	}
	return ""
}

func oversize(offset int, r *kafkatest.Record) {
	if offset == 57 || offset == 200 {
		r.Value = bytes.Repeat([]byte("y"), 150_000)
	}
}

// acceptOversize returns the number of restarts that two oversize records and a backlog have cost.
func acceptOversize(t *testing.T, e *kafkatest.Endpoint) (restarts int) {
	small := []string{"max.message.bytes=100000"}
	r := newRefusing(t, e, "dead_letter", small, small)
	r.send(400, oversize)
	letters, restarts := r.expect(400, 57, 200)
	for _, offset := range []string{"57", "200"} {
		letter := letters[offset]
		if header(letter, "weir.truncated") != "150000" || len(letter.Value) == 0 ||
			header(letter, "weir.operator") != "copy" ||
			!strings.Contains(header(letter, "weir.error"), "max.message.bytes") {
			t.Errorf("dead letter of offset %s: %d bytes, headers %s", offset, len(letter.Value), letter.Headers)
		}
	}
	if len(letters) != 2 {
		t.Errorf("%d dead letters", len(letters))
	}
	return restarts
}

func TestFault38AnOversizeResultGoesToOnError(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		if restarts := acceptOversize(t, kafkatest.Fake(t).Endpoint); restarts != 0 {
			t.Errorf("%d restarts although the limit was known", restarts)
		}
	})
}

func TestFault38LimitsAreLearnedWithoutDescribeConfigs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		f.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		if restarts := acceptOversize(t, f.Endpoint); restarts == 0 {
			t.Error("no restart, so the limit was not hidden")
		}
	})
}

func TestTheSizeLimitAppliesAfterCompression(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := newRefusing(t, kafkatest.Fake(t).Endpoint, "fail", []string{"max.message.bytes=100000"}, nil)
		r.settings.Buffers.Compression = wire.LZ4
		r.send(400, oversize)
		r.expect(400)
	})
}

func TestARefusedResultIsDroppedOrNamed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		e := kafkatest.Fake(t).Endpoint
		keyless := func(offset int, r *kafkatest.Record) {
			if offset == 57 {
				r.Key = nil
			}
		}
		r := newRefusing(t, e, "drop", []string{"cleanup.policy=compact"}, nil)
		r.send(100, keyless)
		r.expect(100, 57)

		r = newRefusing(t, e, "fail", []string{"cleanup.policy=compact"}, nil)
		r.send(100, keyless)
		r.start()
		var named *task.RecordError
		if err := <-r.done; !errors.As(err, &named) || named.Offset != 57 || !strings.Contains(err.Error(), "it has no key") {
			t.Errorf("the job ended with %v", err)
		}
	})
}

func TestResultsPastTheRetentionAreWarnedOf(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := newRefusing(t, kafkatest.Fake(t).Endpoint, "fail", []string{"retention.ms=86400000"}, nil)
		r.send(10, func(_ int, r *kafkatest.Record) { r.Time = time.Now().Add(-48 * time.Hour) })
		r.expect(10)
		if warnings := r.job.Status().Warnings; len(warnings) != 1 ||
			!strings.Contains(warnings[0], r.out+" are older than its retention") {
			t.Errorf("warnings %q", warnings)
		}
	})
}
