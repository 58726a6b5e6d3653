package sidecar_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// useScript makes a script the job. Its table copies has the column n, and $FILE stands for the
// options of the CSV file whose path is returned.
func (b *bench) useScript(statements string) (path string) {
	path = filepath.Join(b.t.TempDir(), "rows.csv")
	script := strings.NewReplacer(
		"$FILE", "WITH ('connector' = 'filesystem', 'format' = 'csv', 'path' = '"+path+"')",
		"$IN", "WITH ('connector' = 'kafka', 'format' = 'csv', 'topic' = '"+b.in+"')",
		"\n", " ", "\t", "",
	).Replace(statements)

	b.settings.Graph = b.graphOf("sql: |\n  CREATE TABLE copies (n BIGINT) "+
		"WITH ('connector' = 'kafka', 'format' = 'csv', 'topic' = '%s');\n  %s\n", b.copies, script)
	return path
}

func writeRows(t *testing.T, path, rows string) {
	if err := os.WriteFile(path, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestAFillReplacesOneThatWasInterrupted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		path := b.useScript("CREATE TABLE f (n INT PRIMARY KEY) $FILE; INSERT INTO copies SELECT n FROM f")
		b.settings.Until = "2020-01-01T00:00:00Z" // a time does not cut the rows

		writeRows(t, path, "7\n8,9\n")
		b.start()
		if err := <-b.done; err == nil || !strings.Contains(err.Error(), "rows.csv:2") {
			t.Fatalf("a damaged row gives %v", err)
		}

		topic := b.settings.Graph.Sources[0].Topic
		b.e.Transactional(topic).Begin().Write(topic, keyedText(0, "", `{"n":7}`))
		writeRows(t, path, "1\n2\n")
		b.finishes()
		b.wantCopies("1", "2")
	})
}

func TestALiveJobReadsFilesAndValuesOnce(t *testing.T) {
	virtual.Test(t, testALiveJobReadsFilesAndValuesOnce)
}

func testALiveJobReadsFilesAndValuesOnce(t *testing.T) {
	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
	path := b.useScript(`
		CREATE TABLE orders (id INT) $IN;
		CREATE TABLE prices (id INT PRIMARY KEY NOT ENFORCED, n INT, ts STRING) $FILE;
		CREATE TABLE events (id INT, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) $FILE;
		INSERT INTO copies VALUES (1), (2);
		INSERT INTO copies SELECT SUM(n) FROM events GROUP BY TUMBLE(ts, INTERVAL '1' DAY);
		INSERT INTO copies SELECT n FROM orders o JOIN prices FOR SYSTEM_TIME AS OF PROCTIME() p ON o.id = p.id`)
	writeRows(t, path, "1,30,2090-01-01 00:00:00\n01,40,2090-01-01 00:00:01\n")

	b.e.Produce(b.in, keyedText(0, "k", "1"))
	b.start()
	awaitValues(b.e, b.copies, "1\n2\n40\n70\n")
	b.crash()

	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	b.e.Produce(b.in, keyedText(0, "k", "1"))
	b.start()
	awaitValues(b.e, b.copies, "1\n2\n40\n40\n70\n")
	b.stop()
	b.wantCopies("1", "2", "40", "40", "70")
}

func TestEditedValuesAreNotInsertedAgainUnasked(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.useScript("INSERT INTO copies VALUES (1)")
		b.start()
		awaitValues(b.e, b.copies, "1\n")
		b.stop()

		b.useScript("INSERT INTO copies VALUES (1), (2)")
		b.start()
		if err := <-b.done; err == nil || !strings.Contains(err.Error(), "added to the earlier ones") {
			t.Fatalf("other rows give %v", err)
		}

		b.useScript("INSERT INTO copies VALUES (2); INSERT INTO copies VALUES (1)")
		b.start()
		awaitValues(b.e, b.copies, "1\n2\n")
		b.stop()
	})
}

func TestAClusterFillsItsTopicOnce(t *testing.T) {
	virtual.Test(t, testAClusterFillsItsTopicOnce)
}

func testAClusterFillsItsTopicOnce(t *testing.T) {
	g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 3, 3)
	writeRows(t, g.useScript(`CREATE TABLE f (n INT) $FILE; CREATE TABLE live (n INT) $IN;
		INSERT INTO copies SELECT n FROM f UNION ALL SELECT n FROM live`), "1\n2\n")
	for _, m := range g.members {
		m.settings.Graph = g.settings.Graph
	}

	g.startAll()
	awaitValues(g.e, g.copies, "1\n2\n")
	g.role(jobstatus.RoleCoordinator).crash()
	g.e.Produce(g.in, keyedText(0, "k", "3"))
	awaitValues(g.e, g.copies, "1\n2\n3\n")

	if rows := g.e.ReadCommitted(g.settings.Graph.Sources[0].Topic); len(rows) != 2 {
		t.Errorf("the topic has %d rows", len(rows))
	}
}

func TestANewSourceReadsItsOwnRowsAndARenamedOneIsRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		path := filepath.Join(t.TempDir(), "rows.csv")
		startWith := func(tables ...string) {
			script := ""
			for _, name := range tables {
				script += fmt.Sprintf("CREATE TABLE %s (n INT) WITH ('connector' = 'filesystem', 'format' = 'csv', "+
					"'path' = '%s'); INSERT INTO copies SELECT n FROM %[1]s;", name, path)
			}
			b.useScript(script)
			b.start()
		}

		writeRows(t, path, "1\n")
		startWith("monday")
		awaitValues(b.e, b.copies, "1\n")
		b.stop()

		startWith("renamed")
		b.failsWith("added to the earlier ones")

		writeRows(t, path, "2\n")
		startWith("monday", "tuesday")
		awaitValues(b.e, b.copies, "1\n2\n")
		b.stop()

		b.e.DeleteTopic(b.settings.Graph.Sources[0].Topic)
		b.start()
		b.failsWith("would process all its rows a second time")
	})
}

func (b *bench) failsWith(text string) {
	b.t.Helper()
	if err := <-b.done; err == nil || !strings.Contains(err.Error(), text) {
		b.t.Fatalf("the job ends with %v, want %q", err, text)
	}
}

func TestARecordErrorSaysThatTheJobReadsACopy(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)
		writeRows(t, b.useScript("CREATE TABLE f (n INT) $FILE; INSERT INTO copies SELECT n FROM f"), "header\n1\n")
		b.start()
		b.failsWith("rows.csv, so a correction there has no effect")
	})
}

func TestAFencedFillLetsTheOtherWriterFinish(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		b := newBench(t, f.Endpoint, statestore.Memory)
		writeRows(t, b.useScript("CREATE TABLE f (n INT) $FILE; INSERT INTO copies SELECT n FROM f"), "1\n")
		topic := b.settings.Graph.Sources[0].Topic

		committing, fenced := make(chan struct{}), make(chan struct{})
		var first atomic.Bool
		f.ControlKey(kmsg.EndTxn.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			if first.CompareAndSwap(false, true) {
				close(committing)
				f.SleepControl(func() { <-fenced })
			}
			return nil, nil, false
		})

		b.start()
		<-committing
		other := b.e.Transactional(topic).Begin()
		other.Write(topic, keyedText(0, "", `{"n":7}`))
		close(fenced)

		time.Sleep(time.Second) // a copy that takes longer than the delay of a restart
		other.Commit()
		awaitValues(b.e, b.copies, "7\n")
		b.stop()
		b.wantCopies("7")
	})
}
