package sidecar_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/sidecar/internal/deliver"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/topology"
)

// filesBench is a job with a directory and a schema registry.
type filesBench struct {
	deliverBench
	dir      string
	registry *embedded.Registry
}

func newFilesBench(t *testing.T) *filesBench {
	registry, err := embedded.StartRegistry()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(registry.Close)
	return &filesBench{
		deliverBench{bench: newBench(t, kafkatest.Fake(t).Endpoint, statestore.Memory)}, t.TempDir(), registry,
	}
}

// load sets the pipeline for the next start.
func (b *filesBench) load(name, text string) *config.Config {
	b.t.Helper()
	text = strings.NewReplacer("$JOB", b.settings.Job, "$IN", b.in, "$OUT", b.copies, "$DIR", b.dir,
		"$REGISTRY", b.registry.URL()).Replace(text)
	c, err := config.Parse(name, []byte(text), nil)
	if err == nil {
		b.t.Cleanup(c.CloseSchemas)
		err = c.LoadSchemas(b.t.Context(), b.settings.Logger)
	}
	if err == nil {
		err = c.RegisterSchemas(b.t.Context())
	}
	if err != nil {
		b.t.Fatal(err)
	}
	b.settings.Graph = c.Graph
	return c
}

// writeLines sets a pipeline that writes the numbers of its input as JSON Lines.
func (b *filesBench) writeLines(format, keys string) {
	b.load("p.yaml",
		`{version: 1, job: $JOB, schema_registry: {url: "$REGISTRY"}, sources: {src: {topic: $IN, format: string}},
operators: {rows: {from: src, map: {n: int(value)}}}, sinks: {copies: {from: rows, topic: $OUT, format: `+format+`,
files: {path: "file://$DIR", format: jsonl, partition_by: {odd: n % 2}, `+keys+`}}}}`)
}

// compare returns an error unless each input is once in its directory.
func (b *filesBench) compare(context.Context) error {
	var got, want []string
	for n := range b.produced {
		want = append(want, fmt.Sprintf(`odd=%d{"n":%d}`, n%2, n))
	}
	names, _ := filepath.Glob(b.dir + "/*/*.jsonl")
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		for line := range strings.FieldsSeq(string(text)) {
			got = append(got, filepath.Base(filepath.Dir(name))+line)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		return fmt.Errorf("the files have %s", got)
	}
	return nil
}

func (b *filesBench) awaitTaken(n int64) {
	b.t.Helper()
	b.awaitStatus("buffered records", func(s jobstatus.Status) bool {
		d := s.Deliveries
		return len(d) == 2 && d[0].Records+d[1].Records == n && d[0].Buffered+d[1].Buffered >= n &&
			d[0].Destination == "files"
	})
}

func TestFilesAreFlushedOnDemand(t *testing.T) {
	t.Parallel()
	b := newFilesBench(t)
	b.writeLines("json", "roll: {every: 24h}")
	b.produce(50)
	b.start()
	b.awaitTaken(50)
	b.crash()
	catalog, err := storeio.Open(t.Context(), &b.settings)
	if err != nil {
		t.Fatal(err)
	}
	run := func() (g *deliver.Group, stop func()) {
		g = deliver.NewGroup(&b.settings, catalog, nil, topology.Partitions{b.copies: 2}, 1, []int{0})
		ended := make(chan error)
		go func() { ended <- g.Run(t.Context(), nil) }()
		return g, func() {
			g.Stop(1)
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
	}
	g, stop := run()
	g.Flush()
	b.e.Until("the flush", b.compare)
	stop()

	b.e.Produce(b.copies, kafkatest.Record{Value: []byte(`{"n":50}`)})
	b.produced++
	g, stop = run()
	b.e.Until("the last record", func(context.Context) error {
		var s jobstatus.Status
		g.Fill(&s)
		if s.Deliveries[0].Records == 0 {
			return fmt.Errorf("%+v", s.Deliveries)
		}
		return nil
	})
	stop()
	if err := b.compare(t.Context()); err != nil {
		t.Errorf("after a stop: %v", err)
	}
}

func TestFilesWaitForTheRegistryAndRefuseUndecodableRecords(t *testing.T) {
	t.Parallel()
	b := newFilesBench(t)
	b.writeLines("avro", "roll: {every: 1s}, on_refused: reject")
	b.registry.SetAvailable(false)
	b.e.Produce(b.copies, kafkatest.Record{Value: []byte(`{"n":-1}`)})
	b.produce(50)
	b.start()
	b.awaitStatus("the outage", func(s jobstatus.Status) bool {
		return strings.Contains(fmt.Sprint(s.Deliveries), "schema registry")
	})
	b.registry.SetAvailable(true)
	b.e.Until("the files", b.compare)
	b.awaitStatus("one reject", func(s jobstatus.Status) bool { return s.Deliveries[0].Rejected == 1 })
	b.stop()
}

func TestALostDirectoryBlocksFilesUntilTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	b := newFilesBench(t)
	b.writeLines("json", "roll: {every: 1s}")
	b.produce(10)
	b.start()
	b.e.Until("the files", b.compare)
	b.stop()
	if err := os.RemoveAll(b.dir); err != nil {
		t.Fatal(err)
	}
	b.start()
	b.awaitStatus("the refusal", func(s jobstatus.Status) bool {
		return strings.Contains(fmt.Sprint(s.Deliveries), "--accept-loss="+b.copies)
	})
	b.settings.AcceptLoss = b.stopForConsent()
	b.start()
	b.e.Until("the files", b.compare)
	b.stop()
}

func TestATopicOfFilesChangesOnlyWithoutABacklog(t *testing.T) {
	t.Parallel()
	b := newFilesBench(t)
	former := b.copies
	writeTo := func(topic string) *topology.Graph {
		b.copies = topic
		b.writeLines("json", "roll: {every: 1s}")
		return b.settings.Graph
	}
	before := writeTo(former)
	if err := os.WriteFile(b.dir+"/odd=0", nil, 0o600); err != nil { // takes the name of a directory
		t.Fatal(err)
	}
	b.process(20)

	after := writeTo(b.counts)
	if c, err := ops.ComparePipelines(before, after, "old.yaml"); err != nil ||
		!strings.Contains(fmt.Sprint(c.Changes), "topic "+former+" loses its destination") {
		t.Errorf("the comparison is %+v, %v", c, err)
	}
	_ = b.refusedWith("deliver:" + former)

	if err := os.Remove(b.dir + "/odd=0"); err != nil {
		t.Fatal(err)
	}
	writeTo(former)
	b.start()
	b.e.Until("the files", b.compare)
	b.awaitStatus("no lag", func(s jobstatus.Status) bool {
		d := s.Deliveries
		return len(d) == 2 && min(d[0].Cursor, d[1].Cursor) > 0 && d[0].Lag+d[1].Lag == 0
	})
	b.stop()
	writeTo(b.counts)
	b.start()
	b.running()
	b.stop()
}

// The backlog has the field n, which the second pipeline no longer knows.
func TestABacklogIsWrittenAfterItsFieldIsRenamed(t *testing.T) {
	t.Parallel()
	b := newFilesBench(t)
	b.writeLines("json", "roll: {every: 24h}")
	b.produce(20)
	b.start()
	b.awaitTaken(20)
	b.crash()

	b.load("p.yaml", `{version: 1, job: $JOB, sources: {src: {topic: $IN, format: string}},
operators: {rows: {from: src, map: {m: int(value)}}}, sinks: {copies: {from: rows, topic: $OUT,
files: {path: "file://$DIR", format: jsonl, partition_by: {odd: m % 2}, roll: {every: 1s}}}}}`)
	b.start()
	b.e.Until("the files", b.compare)
	b.stop()
}

func TestSmallSinksAreDeliveredByDifferentSubtasks(t *testing.T) {
	t.Parallel()
	b := newFilesBench(t)
	b.load("p.yaml", `{version: 1, job: $JOB, sources: {src: {topic: $IN, format: json}}, sinks: {
first: {from: src, topic: first, files: {path: "file://$DIR/first", format: jsonl}},
second: {from: src, topic: second, files: {path: "file://$DIR/second", format: jsonl}}}}`)
	catalog, err := storeio.Open(t.Context(), &b.settings)
	if err != nil {
		t.Fatal(err)
	}
	for subtask := range 4 {
		g := deliver.NewGroup(&b.settings, catalog, nil, topology.Partitions{"first": 2, "second": 2}, 4, []int{subtask})
		var own jobstatus.Status
		g.Fill(&own)
		if len(own.Deliveries) != 1 {
			t.Errorf("subtask %d delivers %d of 4 partitions", subtask, len(own.Deliveries))
		}
	}
}
