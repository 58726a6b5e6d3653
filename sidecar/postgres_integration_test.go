//go:build integration

package sidecar_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// postgresBench is a job that appends the numbers of its input to the table t.
type postgresBench struct {
	deliverBench
	fake *kafkatest.FakeCluster
	db   postgrestest.Database
}

func newPostgresBench(t *testing.T, db postgrestest.Database) *postgresBench {
	b := &postgresBench{fake: kafkatest.Fake(t), db: db}
	b.bench = newBench(t, b.fake.Endpoint, statestore.Memory)
	b.writeTo(db.URL())
	return b
}

// writeTo sets the pipeline for the next start. With an empty url the sink has no postgres.
func (b *postgresBench) writeTo(url string, more ...verb.Arg) {
	sink := topology.SinkSpec{Name: "copies", Topic: b.copies, From: []string{"rows"}}
	if url != "" {
		keys := []verb.Arg{{Name: "url", Text: url}, {Name: "table", Text: "t"}, {Name: "create", Text: "true"}}
		sink.Sections = []verb.Arg{{Name: "postgres", Items: append(keys, more...)}}
	}
	graph, faults := topology.Compile(topology.Spec{
		Job: b.settings.Job, Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "string"}},
		Operators: []topology.OperatorSpec{{Name: "rows", From: []string{"src"}, Args: spectest.Map("n", "int(value)")}},
		Sinks:     []topology.SinkSpec{sink},
	})
	if len(faults) > 0 {
		b.t.Fatal(faults)
	}
	b.settings.Graph = graph
}

func (b *postgresBench) awaitRows(n int) {
	b.t.Helper()
	b.db.Await("SELECT count(*), count(DISTINCT n) FROM t", fmt.Sprintf("%d|%d", n, n))
	b.awaitStatus("no lag and no error", func(s jobstatus.Status) bool {
		return len(s.Deliveries) > 0 &&
			!slices.ContainsFunc(s.Deliveries, func(d jobstatus.Delivery) bool { return d.Lag > 0 || d.Error != "" })
	})
}

// fill starts the job and waits for 100 rows.
func (b *postgresBench) fill() {
	b.t.Helper()
	b.produce(100)
	b.start()
	b.awaitRows(100)
}

func (b *postgresBench) boundedRun() {
	b.settings.Until = "end"
	b.produce(100)
	b.finishes()
	if got := b.db.Query("SELECT count(*), count(DISTINCT n) FROM t"); !slices.Equal(got, []string{"100|100"}) {
		b.t.Errorf("the table has %q rows at the exit", got)
	}
	b.start()
	b.awaitStatus("the end of a repeated run", func(s jobstatus.Status) bool { return s.State == jobstatus.Stopped })
}

func (b *postgresBench) restartAcceptingLoss() {
	b.settings.AcceptLoss = b.stopForConsent()
	b.start()
}

func TestAJobWritesToPostgreSQL(t *testing.T) {
	t.Parallel()
	server := postgrestest.Start(t)
	for name, test := range map[string]func(*postgresBench){
		"added": (*postgresBench).addedLater, "backup": (*postgresBench).restoredBackup,
		"refused": (*postgresBench).refusedRow, "recreated": (*postgresBench).recreatedTopic,
		"retention": (*postgresBench).expiredRecords, "truncated": (*postgresBench).truncatedLog,
		"password": (*postgresBench).wrongPassword, "grown": (*postgresBench).grownTopic,
		"bounded": (*postgresBench).boundedRun, "copied": (*postgresBench).copiedTable,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newPostgresBench(t, server.Create(t))
			test(b)
			b.stop()
		})
	}
}

func (b *postgresBench) addedLater() {
	b.writeTo("")
	b.process(50)
	b.writeTo(b.db.URL())
	b.start()
	b.awaitRows(50)
	b.crash()
	b.e.AddPartitions(b.copies, 5)
	b.settings.Subtasks = 3
	b.produce(50)
	b.start()
	b.awaitRows(100)
}

// The old partitions need many more transactions than the new ones, which have the last values.
func (b *postgresBench) grownTopic() {
	b.writeTo("")
	b.process(340)
	b.e.AddPartitions(b.copies, 4)
	b.settings.Restore.Savepoint = b.savepoint("spread").Name
	b.settings.Restore.SpreadKeys = true
	b.process(17)
	b.e.AddPartitions(b.copies, 7) // the keys stay in four partitions
	b.writeTo(b.db.URL(), verb.Arg{Name: "key", Items: []verb.Arg{{Text: "k"}}}, verb.Arg{Name: "batch", Text: "2"})
	b.start()
	b.awaitRows(17)
	if old := b.db.Query("SELECT * FROM t WHERE n < 340"); len(old) > 0 {
		b.t.Errorf("these rows have old values: %q", old)
	}
}

// The database has no trace of the sink, as after a copy of the table alone.
func (b *postgresBench) copiedTable() {
	b.fill()
	b.stop()
	b.db.Query("DROP TABLE weir_offsets, weir_clusters")
	b.start()
	b.awaitStatus("the refusal of the copy", func(s jobstatus.Status) bool {
		return len(s.Deliveries) > 0 && strings.Contains(s.Deliveries[0].Error, "may be a copy")
	})
	b.db.Query("TRUNCATE t")
	b.awaitRows(100)
}

// No record follows the restore.
func (b *postgresBench) restoredBackup() {
	b.fill()
	restore := b.db.Backup()
	b.produce(50)
	b.awaitRows(150)
	restore()
	b.awaitRows(150)
	b.db.Query("TRUNCATE t; DELETE FROM weir_offsets WHERE table_name = 't'")
	b.awaitRows(150)
}

func (b *postgresBench) refusedRow() {
	b.db.Query("CREATE TABLE t (n int CHECK (n <> 40))")
	b.produce(100)
	b.start()
	b.awaitCopies()
	all := b.e.ReadCommitted(b.copies)
	bad := all[slices.IndexFunc(all, func(r kafkatest.Record) bool { return string(r.Value) == `{"n":40}` })]
	b.awaitWarning(fmt.Sprintf("postgres is blocked at record %s/%d/%d: PostgreSQL reports SQLSTATE 23514",
		b.copies, bad.Partition, bad.Offset))
	free := slices.DeleteFunc(all, func(r kafkatest.Record) bool {
		return r.Partition == bad.Partition && r.Offset >= bad.Offset
	})
	b.db.Await("SELECT count(*) FROM t", fmt.Sprint(len(free)))
	b.stop()
	b.writeTo(b.db.URL(), verb.Arg{Name: "rejects", Text: "rejects"})
	b.start()
	b.awaitRows(99)
	b.awaitStatus("one rejected record", func(s jobstatus.Status) bool {
		return s.Deliveries[bad.Partition].Rejected == 1
	})
	b.stop()
	b.start()
	b.awaitStatus("one reject that waits for a redrive", func(s jobstatus.Status) bool {
		return len(s.Redrivable) == 1 && s.Redrivable[0].Count == 1
	})
}

// The job accepts the new topic while it has no postgres, so only the database knows the old one.
func (b *postgresBench) recreatedTopic() {
	b.fill()
	b.stop()
	b.e.DeleteTopic(b.copies)
	b.e.CreateExactTopic(b.copies, 2)
	b.writeTo("")
	b.acceptLoss()
	b.produce(200)
	b.produced = 200
	b.start()
	b.awaitCopies()
	b.stop()
	b.writeTo(b.db.URL())
	b.settings.AcceptLoss = nil
	b.start()
	b.awaitWarning("the topic was recreated")
	b.restartAcceptingLoss()
	b.awaitRows(300)
}

func (b *postgresBench) expiredRecords() {
	b.fill()
	restore := b.db.Backup()
	b.produce(50)
	b.awaitRows(150)
	for p, o := range b.e.Offsets(b.copies) {
		if err := b.fake.DeleteRecords(b.copies, p, o.High); err != nil {
			b.t.Fatal(err)
		}
	}
	restore()
	b.awaitWarning("were deleted before they were delivered; restart with --accept-loss=" + b.copies)
	b.restartAcceptingLoss()
	b.produce(10)
	b.awaitRows(110)
}

func (b *postgresBench) truncatedLog() {
	b.fill()
	b.db.Query("UPDATE weir_offsets SET next_offset = 1000000 WHERE partition = 0")
	b.awaitWarning("below the cursor 1000000")
}

func (b *postgresBench) wrongPassword() {
	logs := b.t.TempDir()
	log, err := os.Create(filepath.Join(logs, "log"))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { log.Close() })
	b.settings.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(log, b.t.Output()),
		&slog.HandlerOptions{Level: slog.LevelDebug}))
	b.writeTo(b.db.URLFor("writer:HUSH-HUSH"))
	b.produce(100)
	b.start()
	b.awaitCopies()
	b.awaitWarning("28P01")
	seen, err := json.Marshal(b.job.Status())
	if err != nil {
		b.t.Fatal(err)
	}
	b.db.Query("CREATE USER writer SUPERUSER PASSWORD 'HUSH-HUSH'")
	b.awaitRows(100)
	for _, dir := range []string{logs, b.settings.Checkpoint.Store.Dir} {
		_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
			content, _ := os.ReadFile(path) // fails for a directory, and for an expired checkpoint
			seen = append(seen, content...)
			return nil
		})
	}
	if strings.Contains(string(seen), "HUSH-HUSH") {
		b.t.Error("the status, the log or the checkpoint store has the password")
	}
}

func TestAnOutageOfPostgreSQLOnlyCausesLag(t *testing.T) {
	t.Parallel()
	server := postgrestest.Start(t)
	b := newPostgresBench(t, server.Database)
	b.fill()
	server.Crash()
	b.produce(100)
	b.awaitCopies()
	b.awaitStatus("the lag and the error", func(s jobstatus.Status) bool {
		d := s.Deliveries
		return d[0].Lag+d[1].Lag >= 100 && d[0].Error != "" && d[0].Refused == "" && d[0].Destination == "postgres"
	})
	server.Recover()
	b.awaitRows(200)
	b.stop()
}

func TestAStopWritesTheLastResultsToPostgres(t *testing.T) {
	b := newPostgresBench(t, postgrestest.Start(t).Create(t))
	b.settings.Checkpoint.Interval = 40 * time.Second // only the stop commits
	b.start()
	b.running()
	b.produce(100)
	b.e.Until("the uncommitted results", func(context.Context) error {
		if n := len(b.e.ReadAll(b.copies)); n < 100 {
			return fmt.Errorf("the topic has %d records", n)
		}
		return nil
	})
	b.stop()

	if got := b.db.Query("SELECT count(*) FROM t"); got[0] != "100" {
		t.Errorf("the table has %s rows", got[0])
	}
}

func TestATopicOfADatabaseChangesOnlyWithoutABacklog(t *testing.T) {
	b := newPostgresBench(t, postgrestest.Start(t).Create(t))
	former := b.copies
	writeTo := func(topic string) {
		b.copies = topic
		b.writeTo(b.db.URL())
	}
	b.fill()
	b.db.Query("ALTER TABLE t ADD CONSTRAINT closed CHECK (n < 100)")
	b.produce(10)
	b.awaitCopies()
	b.stop()
	b.db.Query("ALTER TABLE t DROP CONSTRAINT closed")
	writeTo(b.counts)
	_ = b.refusedWith("deliver:" + former)

	// The shutdown delivers the results of the last checkpoint.
	writeTo(former)
	b.settings.Checkpoint.Interval, b.settings.Timeouts.Transaction = time.Minute, 5*time.Minute
	b.start()
	b.awaitRows(110)
	b.stop()
	writeTo(b.counts)
	b.start()
	b.running()
	b.stop()
}
