//go:build bench

package driver

import (
	"fmt"
	"iter"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/kafkatest"
)

// Patience bounds one run.
const Patience = 15 * time.Minute

// System runs one job at a time. It is a *Weir or a *Flink.
type System interface {
	start(t *testing.T, p Program, name string) job
}

// Program is the text of a job.
type Program struct {
	// Statements are the statements of a SQL script, without their semicolons. All INSERTs must be
	// in the last statement.
	Statements []string
	// Pipeline is a pipeline file, which Weir runs if there are no statements.
	Pipeline string
	// Inputs are the topics that the job reads.
	Inputs []string
}

// Workload is a query for one system.
type Workload struct {
	Name string
	// Events is the number by which the CPU time is divided.
	Events int
	// Program returns a job that has name as its consumer group.
	Program func(name string) Program
	Outputs []Output
}

// Output is a topic of results.
type Output struct {
	// Suffix follows the name of the job in the name of the topic.
	Suffix string
	// Check gets the committed keys and values. After an error, it is called again a checkpoint later.
	Check func(output iter.Seq2[[]byte, []byte]) error
}

// Rig is a broker that holds the input.
type Rig struct {
	setup Setup
	kafka *kafkatest.Cluster
	// runs counts the jobs that were started, to give each a name of its own.
	runs int
}

// NewRig starts a broker that ends with the test.
func NewRig(t *testing.T, s Setup) *Rig {
	// Level 4 turns on the JVM's optimizing compiler, which the brokers of ordinary tests do
	// without.
	t.Setenv("WEIR_BROKER_JIT", "4")
	t.Setenv("WEIR_BROKER_HEAP", "1g")
	properties := kafkatest.Properties("log.retention.ms=-1", "log.segment.delete.delay.ms=500")
	return &Rig{setup: s, kafka: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Private(), properties)}
}

// Broker returns the address of Kafka.
func (r *Rig) Broker() string { return r.kafka.Brokers()[0] }

// Systems builds the named systems. weirKinds are the names that stand for Weir. It then pins the
// broker and the test process to one core. Write the input before this call, while they still have
// all cores.
func (r *Rig) Systems(t *testing.T, names []string, weirKinds ...string) map[string]System {
	systems := map[string]System{}
	for _, name := range names {
		t.Log("building", name)
		switch {
		case slices.Contains(weirKinds, KindOf(name)):
			systems[name] = newWeir(t, r, name)
		case slices.Contains(flinks, name):
			systems[name] = newFlink(t, r, name)
		default:
			t.Fatalf("SYSTEMS: unknown system %q; use one of %v, or one of %v, which may end in @COMMIT or @/PATH",
				name, flinks, weirKinds)
		}
	}

	must(t, proc.Pin(t.Context(), r.kafka.Pid(1), proc.BrokerCore))
	must(t, proc.Pin(t.Context(), os.Getpid(), proc.BrokerCore))
	return systems
}

// WarmUp runs a workload without measuring it, until it has committed its input or limit has passed.
func (r *Rig) WarmUp(t *testing.T, s System, w Workload, limit time.Duration) {
	j, name := r.start(t, s, w)
	defer j.stop()
	r.awaitOffsets(t, j, name, limit)
}

// Measure runs a workload until its committed output passes the check. It waits until the job has
// committed all its input and is no longer busy, and takes the figures before it checks the output.
// It fails the test if the fourth check fails too.
func (r *Rig) Measure(t *testing.T, s System, w Workload) (got Result) {
	j, name := r.start(t, s, w)
	defer func() { got.CheckpointMB = float64(j.stop()) / 1e6 }()
	busy := j.watch(t)
	if left := r.awaitOffsets(t, j, name, Patience); left != 0 {
		t.Fatalf("%d records are not committed after %v", left, Patience)
	}

	// The results that the last watermark releases may be committed a checkpoint or two after the
	// input offsets, so a failed check is repeated.
	for tries := 0; ; tries++ {
		j.awaitRest()
		for _, o := range w.Outputs {
			r.kafka.Settled(name + o.Suffix)
		}
		got = Result{Micros: j.used() * 1e6 / float64(w.Events), PeakMB: j.sum(proc.PeakMB), BusySeconds: busy().Seconds()}
		err := r.verify(t, w, name)
		if err == nil {
			if j.counts != nil {
				got.Counts = j.counts(w.Events)
			}
			return got
		} else if tries == 3 {
			t.Fatal(err)
		}
		time.Sleep(r.setup.Interval)
	}
}

// verify checks the result topics of a job. It may use both cores, because the job is at rest.
func (r *Rig) verify(t *testing.T, w Workload, name string) error {
	must(t, proc.Pin(t.Context(), os.Getpid(), proc.AllCores))
	defer func() { must(t, proc.Pin(t.Context(), os.Getpid(), proc.BrokerCore)) }()
	for _, o := range w.Outputs {
		topic := name + o.Suffix
		if err := o.Check(func(yield func(key, value []byte) bool) { r.read(t, topic, yield) }); err != nil {
			return fmt.Errorf("%s: %w", topic, err)
		}
	}
	return nil
}

// start creates the output topics and starts a job. name is that of the job and its consumer group.
func (r *Rig) start(t *testing.T, s System, w Workload) (j job, name string) {
	r.runs++
	name = fmt.Sprintf("%s-run%d", w.Name, r.runs)
	for _, o := range w.Outputs {
		r.kafka.CreateExactTopic(name+o.Suffix, Partitions)
		t.Cleanup(func() { r.kafka.DeleteTopic(name + o.Suffix) })
	}
	return s.start(t, w.Program(name), name), name
}

// awaitOffsets waits until the job has committed the end of all its inputs to its consumer group, or
// limit has passed. It returns the number of records that are not committed.
func (r *Rig) awaitOffsets(t *testing.T, j job, group string, limit time.Duration) int64 {
	var total int64
	for _, topic := range j.inputs {
		for _, o := range r.kafka.Offsets(topic) {
			total += o.High
		}
	}
	for deadline := time.Now().Add(limit); ; time.Sleep(200 * time.Millisecond) {
		left := total
		for _, o := range r.kafka.GroupOffsets(group) {
			left -= o.Offset
		}
		if left == 0 || time.Now().After(deadline) {
			return left
		}
		if !j.running() {
			t.Fatalf("the process has ended, and %d of %d records are not committed", left, total)
		}
	}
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
