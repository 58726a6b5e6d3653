//go:build bench

package nexmark

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/nexmark"
)

const (
	partitions = 4
	// interval is the time between checkpoints, and Flink's mini-batch latency.
	interval = 5 * time.Second
	// patience bounds one run.
	patience = 15 * time.Minute
)

// system runs one job at a time.
type system interface {
	// start runs q as the consumer group name, with the results going to the topic of that name.
	start(t *testing.T, q nexmark.Query, name string) job
}

// rig is a broker that holds the input.
type rig struct {
	setup  setup
	kafka  *kafkatest.Cluster
	events *nexmark.Events
	runs   int
}

func TestNexmark(t *testing.T) {
	r := newRig(t, readSetup(t))
	systems := map[string]system{}
	names := chosen("SYSTEMS", "weir-sql,weir,flink-heap,flink-rocksdb")
	for _, name := range names {
		switch {
		case kindOf(name) == "weir" || kindOf(name) == sqlSystem:
			systems[name] = newWeir(t, r, name)
		case name == "flink-heap" || name == "flink-rocksdb":
			systems[name] = &flink{owner: t, rig: r, rocksDB: name == "flink-rocksdb"}
		default:
			t.Fatalf("SYSTEMS: unknown system %q; use weir[@COMMIT], weir-sql[@COMMIT], flink-heap or flink-rocksdb", name)
		}
	}
	must(t, proc.Pin(t.Context(), os.Getpid(), proc.BrokerCore))
	all := loadResults(t, r.setup)
	for _, q := range queries() {
		r.takeTurns(t, q, names, systems, all)
	}
	fmt.Print(all.tables())
}

// takeTurns runs q on each of the named systems, as often as RUNS says. It keeps the median run of each.
// The speed of a virtual machine drifts within minutes, so the runs that are compared follow each other.
func (r *rig) takeTurns(t *testing.T, q nexmark.Query, names []string, systems map[string]system, all *results) {
	isNeedless := func(name string) bool { return name == "flink-rocksdb" && stateless(q) }
	names = slices.DeleteFunc(slices.Clone(names), isNeedless)
	if len(names) == 0 {
		return
	}

	want := q.Expected(r.events)
	runs := map[string][]result{}
	for range testrun.Number(t, "RUNS", 1) {
		for _, name := range names {
			t.Run(name+"/"+q.Name, func(t *testing.T) {
				form := q
				if kindOf(name) != "weir" {
					form = q.InSQL()
				}
				got := r.measure(t, systems[name], form, want)
				t.Logf("%.2f µs per event, busy for %.1f s, %.0f MB of memory, a checkpoint of %.1f MB",
					got.Micros, got.BusySeconds, got.PeakMB, got.CheckpointMB)
				runs[name] = append(runs[name], got)
				all.set(t, q.Name, name, median(runs[name]))
			})
		}
		slices.Reverse(names) // the first run of a query tends to be the slowest
	}
}

func chosen(variable, otherwise string) []string {
	if value := os.Getenv(variable); value != "" {
		otherwise = value
	}
	return strings.Split(otherwise, ",")
}

func queries() []nexmark.Query {
	return slices.DeleteFunc(nexmark.Queries(), func(q nexmark.Query) bool {
		return os.Getenv("Q") != "" && !slices.Contains(chosen("Q", ""), q.Name[1:])
	})
}

func newRig(t *testing.T, s setup) *rig {
	t.Setenv("WEIR_BROKER_JIT", "4")
	t.Setenv("WEIR_BROKER_HEAP", "1g")
	r := &rig{
		setup: s,
		kafka: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Private(),
			kafkatest.Properties("log.retention.ms=-1", "log.segment.delete.delay.ms=500")),
		events: nexmark.Generate(nexmark.Options{
			Seed: 1, Events: int(s.events), Rate: 10_000, Partitions: partitions, Disorder: int64(s.disorder),
		}),
	}
	for _, topic := range []string{nexmark.PersonsTopic, nexmark.AuctionsTopic, nexmark.BidsTopic, nexmark.LabelsTopic} {
		t.Log("writing", topic)
		r.kafka.CreateExactTopic(topic, partitions)
		r.write(t, topic)
	}
	must(t, proc.Pin(t.Context(), r.kafka.Pid(1), proc.BrokerCore))
	return r
}

// measure runs a query until the committed output is the expected one.
func (r *rig) measure(t *testing.T, s system, q nexmark.Query, want nexmark.Rows) (got result) {
	j, name := r.start(t, s, q)
	defer func() { got.CheckpointMB = float64(j.stop()) / 1e6 }()
	busy := j.watch(t)
	r.awaitOffsets(t, j, name)
	// Results of the last watermark may take another checkpoint or two.
	for tries := 0; ; tries++ {
		j.awaitRest()
		got = result{
			Micros: j.used() * 1e6 / float64(r.eventsOf(q)), PeakMB: j.sum(proc.PeakMB), BusySeconds: busy().Seconds(),
		}
		err := r.verify(t, q, name, want)
		if err == nil {
			break
		} else if tries == 3 {
			t.Fatal(err)
		}
		time.Sleep(interval)
	}
	return got
}

// verify compares a result topic with want. It may use both cores, because the job is at rest.
func (r *rig) verify(t *testing.T, q nexmark.Query, topic string, want nexmark.Rows) error {
	must(t, proc.Pin(t.Context(), os.Getpid(), proc.AllCores))
	defer func() { must(t, proc.Pin(t.Context(), os.Getpid(), proc.BrokerCore)) }()
	return want.Diff(r.read(t, q, topic))
}

func (r *rig) start(t *testing.T, s system, q nexmark.Query) (j job, name string) {
	r.runs++
	name = fmt.Sprintf("%s-run%d", q.Name, r.runs)
	r.kafka.CreateExactTopic(name, partitions)
	t.Cleanup(func() { r.kafka.DeleteTopic(name) })
	return s.start(t, q, name), name
}

// eventsOf counts the persons, auctions and bids that a query reads.
func (r *rig) eventsOf(q nexmark.Query) (n int) {
	sizes := map[string]int{
		nexmark.PersonsTopic: len(r.events.Persons), nexmark.AuctionsTopic: len(r.events.Auctions),
		nexmark.BidsTopic: len(r.events.Bids),
	}
	for _, topic := range q.Inputs {
		n += sizes[topic]
	}
	return n
}

// awaitOffsets waits until the job has committed the end of all its inputs to its consumer group.
func (r *rig) awaitOffsets(t *testing.T, j job, group string) {
	var total int64
	for _, topic := range j.inputs {
		for _, o := range r.kafka.Offsets(topic) {
			total += o.High
		}
	}
	for deadline := time.Now().Add(patience); ; time.Sleep(200 * time.Millisecond) {
		left := total
		for _, o := range r.kafka.GroupOffsets(group) {
			left -= o.Offset
		}
		if running := j.running(); left == 0 {
			return
		} else if !running || time.Now().After(deadline) {
			t.Fatalf("%d of %d records are not committed; the process is running: %v", left, total, running)
		}
	}
}

// sizeOf returns the bytes of the files below dir.
func sizeOf(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			if info, err := d.Info(); err == nil {
				bytes += info.Size()
			}
		}
		return nil // a file may be deleted meanwhile
	})
	return bytes
}

func run(t *testing.T, command ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
