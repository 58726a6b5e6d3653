package sidecar_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// journal is a log that can be read while it is written.
type journal struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(p)
}

func (j *journal) lines(with string) int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return strings.Count(j.text.String(), with)
}

func (j *journal) forget() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.text.Reset()
}

// TestAJobIsToldOfInputThatLeavesKafka: its store takes nothing, so nothing is committed while the
// brokers go on deleting.
func TestAJobIsToldOfInputThatLeavesKafka(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k := kafkatest.Fake(t)
		b := newBench(t, k.Endpoint, statestore.Pebble)
		b.settings.Discovery = 20 * time.Millisecond
		log := new(journal)
		b.settings.Logger = slog.New(slog.NewTextHandler(log, nil))
		fail, mend := b.brittle()
		b.produceOld(100)
		b.start()
		b.awaitCopies()
		b.savepoint("v1")
		b.awaitInput("v1", jobstatus.InputSafe)
		b.awaitInput("", jobstatus.InputSafe)
		// These records are as old as the others, which is told where they are looked at before the first checkpoint.
		log.forget()
		fail()
		b.produceOld(200)
		b.awaitInput("", jobstatus.InputNear)
		b.awaitInput("v1", jobstatus.InputNear)
		b.e.Until("the job has read what is to be deleted", func(context.Context) error {
			for _, p := range b.job.Status().Sources {
				if p.Position < 50 {
					return fmt.Errorf("%+v", p)
				}
			}
			return nil
		})
		for p := range int32(4) {
			if err := k.DeleteRecords(b.in, p, 50); err != nil {
				t.Fatal(err)
			}
		}
		b.awaitInput("", jobstatus.InputGone)
		b.awaitInput("v1", jobstatus.InputGone)
		mend()
		b.awaitCopies()
		b.awaitInput("", jobstatus.InputSafe)
		b.stop()
		for line, want := range map[string]int{
			"retention may delete input before the job has processed it": 1,
			"input after the last committed checkpoint is gone":          1,
			"the job is ahead of retention again":                        1, "savepoint=v1": 2,
		} {
			if got := log.lines(line); got != want {
				t.Errorf("%d lines say %q, want %d\n%s", got, line, want, &log.text)
			}
		}
	})
}

// TestAJobThatKeepsDyingIsToldOfInput, though none of its processes lives until it looks for new partitions.
func TestAJobThatKeepsDyingIsToldOfInput(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		k := kafkatest.Fake(t)
		b := newBench(t, k.Endpoint, statestore.Pebble)
		b.settings.Discovery = time.Hour
		b.produceOld(100)
		b.start()
		b.awaitCopies()
		b.crash()
		k.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			k.KeepControl()
			if topics := req.(*kmsg.FetchRequest).Topics; len(topics) > 0 && topics[0].Topic == b.in {
				return nil, errors.New("no more input is read"), true
			}
			return nil, nil, false
		})
		b.produceOld(100)
		b.start()
		b.running()
		b.crash()
		b.start()
		b.awaitInput("", jobstatus.InputNear)
		b.crash()
	})
}

// produceOld produces records of six days ago, of the seven that a topic is kept.
func (b *bench) produceOld(n int) {
	b.t.Helper()
	var rs []kafkatest.Record
	for range n {
		rs = append(rs, kafkatest.Record{
			Partition: int32(b.produced % 4), Key: []byte("k0"), Value: fmt.Append(nil, b.produced),
			Time: time.Now().Add(-6 * 24 * time.Hour),
		})
		b.produced++
	}
	b.e.Produce(b.in, rs...)
}

// awaitInput waits until the status tells how near the input after a savepoint, or the last
// checkpoint, is to leaving Kafka.
func (b *bench) awaitInput(savepoint string, want jobstatus.InputLevel) {
	b.t.Helper()
	b.e.Until("input that is "+string(want), func(context.Context) error {
		s := b.job.Status()
		for _, r := range s.Inputs {
			if r.Savepoint == savepoint && r.Level == want {
				return nil
			}
		}
		return fmt.Errorf("%s, %+v", s.State, s.Inputs)
	})
}
