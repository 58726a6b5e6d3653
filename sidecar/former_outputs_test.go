package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

const formerKeys, formerPartitions = 10, 3

// formerBench is a job in which the versions 0 and 1 of each key wait for the topic former.
type formerBench struct {
	*bench
	fake   *kafkatest.FakeCluster
	former string
	// source and sink are further options of those tables.
	source, sink string
	// isFile replaces the script by a pipeline file, which declares no primary key.
	isFile bool
}

func newFormerBench(t *testing.T) *formerBench {
	b := &formerBench{fake: kafkatest.Fake(t)}
	b.bench = newBench(t, b.fake.Endpoint, statestore.Memory)
	b.former = b.e.CreateTopic("former", formerPartitions, "cleanup.policy=compact", "max.message.bytes=2000")
	return b
}

func (b *formerBench) writeTo(topic, column string) {
	c, err := config.Parse("job.sql", fmt.Appendf(nil, `SET 'pipeline.name' = '%s'; SET 'weir.order' = 'time';
CREATE TABLE s (k INT, v STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' HOUR)
  WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = '%s', 'scan.startup.mode' = 'earliest-offset' %s);
CREATE TABLE o (k INT PRIMARY KEY, %s STRING)
  WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = '%s' %s);
INSERT INTO o SELECT k, v FROM s`, b.settings.Job, b.in, b.source, column, topic, b.sink), nil)
	if b.isFile {
		c, err = config.Parse("job.yaml", fmt.Appendf(nil, `version: 1
job: %s
sources:
  s: {topic: %s, format: json, start: earliest, time: {from: ts, disorder: 1h}}
operators:
  rows: {from: s, key: "{k: k}", map: {%s: v}}
  sorted: {from: rows, filter: "true", order: event_time}
sinks:
  o: {from: sorted, topic: %s}`, b.settings.Job, b.in, column, topic), nil)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	b.settings.Graph = c.Graph
}

func (b *formerBench) withoutCompaction() { b.former = b.e.CreateTopic("plain", formerPartitions) }

func (b *formerBench) edit() { b.writeTo(b.copies, "b") }

func versionOf(k int, v, clock string) kafkatest.Record {
	return keyedText(0, "", fmt.Sprintf(`{"k":%d,"v":%q,"ts":"2026-01-01 %s:00"}`, k, v, clock))
}

// leaveWaiting runs the old pipeline.
func (b *formerBench) leaveWaiting(input ...kafkatest.Record) {
	for k := range formerKeys {
		input = append(input, versionOf(k, "1", "12:30"), versionOf(k, "0", "12:00"))
	}
	b.e.Produce(b.in, input...)
	b.writeTo(b.former, "a")
	b.start()
	b.awaitManifest("all input", func(m *checkpoint.Manifest) bool {
		return slices.ContainsFunc(m.Positions, func(p record.Position) bool { return p.Offset == int64(len(input)) })
	})
	b.stop()
	b.wantVersions("", "")
}

// awaitRelease waits for an attempt that does not write the former topic.
func (b *formerBench) awaitRelease(job *sidecar.Job) {
	b.t.Helper()
	b.e.Until("an attempt without the former output", func(context.Context) error {
		if s := job.Status(); s.State != jobstatus.Running || strings.Contains(fmt.Sprint(s.Outputs), b.former) ||
			len(s.Outputs) == 0 {
			return fmt.Errorf("the job is %s (%s), and writes %v", s.State, s.Reason, s.Outputs)
		}
		return nil
	})
}

// runEdited runs the new pipeline. The warning about the former output must contain the given text, or be absent.
func (b *formerBench) runEdited(warning string) {
	b.t.Helper()
	b.edit()
	b.start()
	b.awaitRelease(b.job)
	b.wantWarned("former output", warning != "")
	if warning != "" {
		b.wantWarned(warning, true)
	}
	b.stop()
}

// wantVersions checks the history of key 0, and that of each other key.
func (b *formerBench) wantVersions(ofFirst, ofOthers string) {
	b.t.Helper()
	got := map[string]string{}
	for _, r := range b.e.ReadCommitted(b.former) {
		_, version, _ := strings.Cut(string(r.Value), `"a":"`)
		got[string(r.Key)] += strings.TrimSuffix(version, `"}`)
		if r.Partition != int32(record.GroupOf(r.Key, formerPartitions)) {
			b.t.Errorf("%s is in partition %d", r.Key, r.Partition)
		}
	}
	for k, want := 0, ofFirst; k < formerKeys; k, want = k+1, ofOthers {
		if got[fmt.Sprintf(`{"k":%d}`, k)] != want {
			b.t.Fatalf("got %v, want %q for key %d", got, want, k)
		}
	}
}

func newerRow() kafkatest.Record {
	const key = `{"k":0}`
	r := keyedText(int32(record.GroupOf([]byte(key), formerPartitions)), key, `{"k":0,"a":"new"}`)
	r.Time = time.Date(2026, 1, 1, 12, 45, 0, 0, time.UTC) // from a backlog
	return r
}

func (b *formerBench) forkFrom(savepoint string) {
	b.settings.Restore.Savepoint = b.settings.Job + "/" + savepoint
	b.rename("-fork")
	b.settings.Group += "-fork"
}

// hold delays the first request that matches. reached waits for it.
func (b *formerBench) hold(matches func(kmsg.Request) bool) (reached, release func()) {
	var taken atomic.Bool
	held, release := context.WithCancel(b.t.Context())
	b.fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		if matches(r) && !taken.Swap(true) {
			b.fake.SleepControl(func() { <-held.Done() })
		}
		return nil, nil, false
	})
	return func() {
		b.e.Until("the request", func(context.Context) error {
			if !taken.Load() {
				return errors.New("it has not come")
			}
			return nil
		})
	}, release
}

func TestAFormerOutputGetsItsWaitingRows(t *testing.T) {
	for name, prepare := range map[string]func(*formerBench){
		"grown":     func(b *formerBench) { b.e.AddPartitions(b.former, 7) },
		"savepoint": func(b *formerBench) { b.settings.Restore.Savepoint = b.savepoint("last").Name },
		"renamed job": func(b *formerBench) {
			name := b.savepoint("older").Name
			b.start()
			b.awaitCommit()
			b.stop()
			b.forkFrom(name)
		},
		"aborted row": func(b *formerBench) { b.e.Transactional("other").Begin().Write(b.former, newerRow()).Abort() },
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newFormerBench(t)
			b.leaveWaiting()
			prepare(b)
			b.runEdited("")
			b.wantVersions("01", "01")
			b.wantCopies()
		})
	}
}

func TestTwoInstancesWriteAFormerOutput(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		g := newEnsemble(t, b.e, 2, 2)
		b.bench = g.bench
		b.leaveWaiting()
		b.edit()
		for _, m := range g.members {
			m.settings.Graph = b.settings.Graph
		}
		g.startAll()
		b.awaitRelease(g.role(jobstatus.RoleWorker).job)
		b.wantVersions("01", "01")
	})
}

func TestACrashBeforeTheCommitOfAFormerOutput(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		b.leaveWaiting()
		var opened atomic.Bool
		reached, release := b.hold(func(r kmsg.Request) bool { // the comparison before the manifest
			if r.Key() == kmsg.AddPartitionsToTxn.Int16() {
				opened.Store(true)
			}
			fetch, ok := r.(*kmsg.FetchRequest)
			return ok && fetch.IsolationLevel == 0 && opened.Load()
		})
		b.edit()
		b.start()
		reached()
		b.crash()
		release()

		b.runEdited("")
		b.wantVersions("01", "01")
		if n := len(b.e.ReadAll(b.former)); n < 4*formerKeys {
			t.Errorf("the topic has %d records, so the crash has aborted none", n)
		}
	})
}

// crashAfterCommit returns a function that waits until the former topic is checked for open transactions.
func (b *formerBench) crashAfterCommit() (inspected func()) {
	b.leaveWaiting()
	var committed atomic.Bool
	reached, release := b.hold(func(r kmsg.Request) bool { // the check of the markers
		if end, ok := r.(*kmsg.EndTxnRequest); ok && end.Commit {
			committed.Store(true)
		}
		return committed.Load() && r.Key() == kmsg.InitProducerID.Int16()
	})
	b.edit()
	b.start()
	reached()
	b.cancel()
	release()
	b.crash()

	inspected, release = b.hold(func(r kmsg.Request) bool {
		list, ok := r.(*kmsg.ListOffsetsRequest)
		isFormer := func(t kmsg.ListOffsetsRequestTopic) bool { return t.Topic == b.former }
		return ok && slices.ContainsFunc(list.Topics, isFormer)
	})
	release()
	return inspected
}

func TestTheTransactionCommandsCoverAFormerOutput(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		inspected := b.crashAfterCommit()
		txns, err := sidecar.OpenTransactions(t.Context(), b.settings)
		if err != nil {
			t.Fatal(err)
		}
		defer txns.Close()

		if _, err := txns.Abort(t.Context()); err != nil {
			t.Fatal(err)
		}
		inspected()
		b.wantVersions("01", "01")
	})
}

func TestACrashAfterTheCommitOfAFormerOutput(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		inspected := b.crashAfterCommit()
		b.runEdited("")
		inspected()
		b.wantVersions("01", "01")
	})
}

func TestAFormerOutputKeepsNewerRows(t *testing.T) {
	for name, prepare := range map[string]func(*formerBench){
		"ExactlyOnce": func(*formerBench) {},
		"AtLeastOnce": func(b *formerBench) { b.settings.Checkpoint.Transactions = 0 },
		"uncompacted": func(b *formerBench) {
			b.settings.Checkpoint.Transactions = 0
			b.withoutCompaction()
		},
		"pipeline file": func(b *formerBench) { b.isFile = true },
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newFormerBench(t)
			prepare(b)
			b.leaveWaiting()
			b.e.Produce(b.former, newerRow())
			b.runEdited("does not get 2 of")
			b.wantVersions("new", "01")
		})
	}
}

func TestAFormerOutputKeepsNewerRowsInAddedPartitions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		b.leaveWaiting()
		b.e.AddPartitions(b.former, 7)
		newer := newerRow()
		newer.Partition = 6
		older := newer
		older.Time = newer.Time.Add(-time.Hour)
		b.e.Produce(b.former, newer, older)

		reached, release := b.hold(beginsTransaction)
		b.edit()
		b.start()
		reached()
		newer.Key = []byte(`{"k":1}`)
		b.e.Produce(b.former, slices.Repeat([]kafkatest.Record{older}, 2*formerKeys)...) // for a higher offset
		b.e.Produce(b.former, newer)
		release()
		b.awaitRelease(b.job)
		b.wantWarned("does not get 4 of", true)
		b.stop()

		own := slices.DeleteFunc(b.e.ReadCommitted(b.former), func(r kafkatest.Record) bool { return r.Partition == 6 })
		if len(own) != 2*formerKeys-4 {
			t.Errorf("the job has written %d rows", len(own))
		}
	})
}

func TestOnlyItsOwnJobAppendsToAFormerOutput(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		b.isFile = true
		b.withoutCompaction()
		b.leaveWaiting()
		b.e.Produce(b.former, newerRow())
		older := b.savepoint("older").Name
		b.runEdited("")

		b.forkFrom(older)
		b.edit()
		b.start()
		const advice = "may append them too; to drop them, pass --drop-state=sorted.order"
		b.settings.Restore.DropState = consenttest.Values(t, <-b.done, advice)
		b.runEdited("")
		b.wantVersions("new01", "01")
	})
}

func TestAFormerOutputNeedsItsRights(t *testing.T) {
	virtual.Test(t, testAFormerOutputNeedsItsRights)
}

func testAFormerOutputNeedsItsRights(t *testing.T) {
	b := newFormerBench(t)
	b.leaveWaiting()
	var denied atomic.Int32
	b.fake.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		b.fake.KeepControl()
		ask, _ := r.(*kmsg.MetadataRequest)
		if !ask.IncludeTopicAuthorizedOperations || len(ask.Topics) != 1 || *ask.Topics[0].Topic != b.former {
			return nil, nil, false
		}
		topic := kmsg.MetadataResponseTopic{Topic: &b.former, AuthorizedOperations: ^denied.Load()}
		return &kmsg.MetadataResponse{Version: ask.Version, Topics: []kmsg.MetadataResponseTopic{topic}}, nil, true
	})

	b.edit()
	for name, right := range map[string]kmsg.ACLOperation{"Read": kmsg.ACLOperationRead, "Write": kmsg.ACLOperationWrite} {
		denied.Store(1 << right)
		b.start()
		b.failsWith("needs the ACL " + name)
	}
	denied.Store(0)
	b.runEdited("")
	b.wantVersions("01", "01")
}

func beginsTransaction(r kmsg.Request) bool {
	add, ok := r.(*kmsg.AddPartitionsToTxnRequest)
	return ok && strings.HasSuffix(add.TransactionalID, "-0")
}

func TestAFormerOutputKeepsARowThatComesAfterTheRestore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		b.leaveWaiting()
		reached, release := b.hold(beginsTransaction)
		b.edit()
		b.start()
		reached()
		b.e.Produce(b.former, newerRow())
		release()
		b.awaitRelease(b.job)
		b.stop()
		b.wantVersions("new", "01")
	})
}

// The job has written the versions 0 since the savepoint, and one that the savepoint lacks.
func TestAFormerOutputGetsTheRestOfItsRows(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		b.in = b.e.CreateTopic("single", 1)
		b.leaveWaiting()
		older := b.savepoint("older").Name
		b.e.Produce(b.in, versionOf(0, "-", "12:10"), versionOf(formerKeys, "0", "13:15"))
		b.start()
		b.awaitManifest("the written rows", func(m *checkpoint.Manifest) bool { return len(m.Written.Producers) > 0 })
		b.stop()
		b.wantVersions("0-", "0")

		b.settings.Restore.Replay = b.savepoint("last").Checkpoint
		b.settings.Restore.Savepoint = older
		b.runEdited("does not get 10 of")
		b.wantVersions("0-1", "01")
	})
}

func TestAFormerOutputWithABusyWriterStopsTheJob(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		b.leaveWaiting()
		var next atomic.Int32
		b.fake.ControlKey(kmsg.AddPartitionsToTxn.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			key := fmt.Sprintf(`{"k":%d}`, next.Add(1))
			row := keyedText(int32(record.GroupOf([]byte(key), formerPartitions)), key, "{}")
			b.fake.SleepControl(func() { b.e.Produce(b.former, row) })
			return nil, nil, false
		})
		b.edit()
		b.start()
		var err error
		b.fails(&err)
		if !strings.Contains(err.Error(), "pause that writer") {
			t.Errorf("got %v", err)
		}
	})
}

func TestAFormerOutputFollowsOnError(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		b.leaveWaiting(versionOf(0, strings.Repeat("x", 3000), "12:15"))
		b.edit()
		b.start()
		b.fails(new(*record.RefusedError))
		b.wantVersions("", "")

		b.source = fmt.Sprintf(", 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = '%s'", b.counts)
		b.runEdited("")
		b.wantVersions("01", "01")
		if n := len(b.e.ReadCommitted(b.counts)); n != 1 {
			t.Errorf("got %d dead letters", n)
		}
	})
}

func TestAFormerOutputIsNotDelivered(t *testing.T) {
	t.Parallel()
	b := newFormerBench(t)
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	b.sink = fmt.Sprintf(", 'weir.deliver.url' = '%s'", server.URL)
	b.leaveWaiting()
	b.sink = ""
	b.edit()
	_ = b.refusedWith(b.former)
	b.dropState("deliver:" + b.former)
	b.runEdited("(20), but its destination does not")
	b.wantVersions("01", "01")
}

func TestTheRowsOfAFormerOutputCanBeDropped(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newFormerBench(t)
		b.leaveWaiting()
		b.edit()
		b.dropState("o-keyed-upsert-sorted.order")
		b.runEdited("")
		b.wantVersions("", "")
	})
}

func TestRowsThatAFormerOutputDoesNotNeedAreCounted(t *testing.T) {
	for reason, prepare := range map[string]func(*formerBench){
		"it was deleted": func(b *formerBench) {
			b.e.DeleteTopic(b.former)
			b.settings.Timeouts.Missing = time.Millisecond
		},
		"it was recreated": func(b *formerBench) {
			b.e.DeleteTopic(b.former)
			b.e.CreateExactTopic(b.former, formerPartitions)
		},
		"the job": func(b *formerBench) {
			name := b.savepoint("older").Name
			b.start()
			b.awaitCommit()
			original, done := b.job, b.done
			b.t.Cleanup(func() {
				original.Stop()
				if err := <-done; err != nil {
					b.t.Errorf("the original job has ended with %v", err)
				}
			})
			b.forkFrom(name)
		},
	} {
		virtual.Subtest(t, reason, func(t *testing.T) {
			b := newFormerBench(t)
			b.leaveWaiting()
			prepare(b)
			b.runEdited("20 of the records that waited in o, because " + reason)
		})
	}
}
