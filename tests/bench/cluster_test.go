//go:build bench

package bench

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"

	"github.com/weirstream/weir/tests/kafkatest"
)

// twoStages counts by key, and then again by another key, so that each record moves twice to the owner of its key.
const twoStages = `version: 1
job: %s
kafka: {brokers: ["%s"]}
checkpoint: {interval: 1s, store: "file://%s/checkpoints"}
state: {dir: %s/state}
parallelism: %d
http: {listen: "127.0.0.1:0"}
log: {level: error}
sources: {in: {topic: %s}}
operators:
  per_key: {from: in, key: key, aggregate: {n: count()}}
  per_n: {from: per_key, key: n %% 997, aggregate: {records: count()}}
sinks: {out: {from: per_n, topic: %s, format: int64}}
%s`

const (
	// stageSubtasks are those of the job, however many instances run them; stagePartitions those of its topics.
	stageSubtasks, stagePartitions = 3, 6
	// stageKeys are few, so that state costs little and the exchange shows.
	stageKeys = 1000
)

// running is one instance of a job.
type running struct {
	cmd     *exec.Cmd
	address string
}

// startInstances starts n instances of one job, on the cores given.
func (r *rig) startInstances(n int, cores string) (all []*running) {
	r.t.Helper()
	dir, section := r.t.TempDir(), ""
	var peers []string
	if n > 1 {
		for range n {
			peers = append(peers, fmt.Sprintf("127.0.0.1:%d", freePort(r.t)))
		}
		section = fmt.Sprintf("cluster: {dir: %s/raft, peers: [\"%s\"]}\n", dir, strings.Join(peers, `", "`))
	}
	file := filepath.Join(dir, "pipeline.yaml")
	text := fmt.Sprintf(twoStages, r.e.CreateTopic("job", 1), r.e.Brokers()[0], dir, dir, stageSubtasks/n, r.in,
		r.staged("out"), section)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
	for i := range n {
		m := &running{
			address: fmt.Sprintf("127.0.0.1:%d", freePort(r.t)),
			cmd:     exec.CommandContext(r.t.Context(), "taskset", "-c", cores, r.weir, "run", file),
		}
		m.cmd.Env = append(os.Environ(), "WEIR__HTTP__LISTEN="+m.address)
		if n > 1 {
			own := filepath.Join(dir, fmt.Sprint("weir-", i))
			m.cmd.Env = append(m.cmd.Env, fmt.Sprint("WEIR__CLUSTER__ID=weir-", i), "WEIR__CLUSTER__LISTEN="+peers[i],
				"WEIR__CLUSTER__DIR="+filepath.Join(own, "raft"), "WEIR__STATE__DIR="+filepath.Join(own, "state"))
		}
		m.cmd.Stdout, m.cmd.Stderr = os.Stderr, os.Stderr
		if err := m.cmd.Start(); err != nil {
			r.t.Fatal(err)
		}
		r.profile(fmt.Sprintf("stages-%d-%d", n, i), m.cmd.Process.Pid)
		all = append(all, m)
	}
	return all
}

// staged makes a topic of the two stages.
func (r *rig) staged(name string) string {
	r.t.Helper()
	topic := r.e.CreateTopic(name, stagePartitions)
	r.e.Settled(topic)
	return topic
}

// at is how far all instances are together, and what they have used.
func at(all []*running) (records int64, cpu float64) {
	for _, m := range all {
		records += sourceRecords(m.address)
		p, _ := proc.Used(m.cmd.Process.Pid)
		cpu += p
	}
	return records, cpu
}

// sourceRecords is what one instance has read, 0 where it does not answer yet.
func sourceRecords(address string) (n int64) {
	client := http.Client{Timeout: time.Second}
	resp, err := client.Get("http://" + address + "/metrics")
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	var text bytes.Buffer
	if _, err := text.ReadFrom(resp.Body); err != nil {
		return 0
	}
	for l := range strings.Lines(text.String()) {
		if strings.HasPrefix(l, "weir_source_records_total{") {
			v, _ := strconv.ParseFloat(strings.TrimSpace(l[strings.LastIndexByte(l, ' ')+1:]), 64)
			n += int64(v)
		}
	}
	return n
}

// stages runs the job with n instances over the topic, and returns records per second and µs of CPU
// per record between 20 % and 95 %.
func (r *rig) stages(n int, cores string) (rate, us float64) {
	r.t.Helper()
	all := r.startInstances(n, cores)
	var from, records int64
	var cpu, cpuFrom float64
	var began time.Time
	for deadline := time.Now().Add(4 * time.Minute); records < int64(r.n)*19/20; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			r.t.Fatalf("only %d of %d records", records, r.n)
		}
		records, cpu = at(all)
		if from == 0 && records >= int64(r.n)/5 {
			from, cpuFrom, began = records, cpu, time.Now()
		}
	}
	took, n64 := time.Since(began).Seconds(), float64(records-from)
	for _, m := range all {
		if err := m.cmd.Process.Signal(os.Interrupt); err != nil {
			r.t.Fatal(err)
		}
	}
	const undrained = 4 // the status of one that cannot take a last checkpoint, as the others have ended before
	for _, m := range all {
		if err := m.cmd.Wait(); err != nil && (n == 1 || m.cmd.ProcessState.ExitCode() != undrained) {
			r.t.Errorf("weir run: %v", err)
		}
	}
	return n64 / took, (cpu - cpuFrom) * 1e6 / n64
}

// pin has the broker run on these cores.
func (r *rig) pin(pid int, cores string) {
	r.t.Helper()
	r.do("taskset", "-acp", cores, strconv.Itoa(pid))
}

// TestCluster prints what two keyed stages cost with one instance and with three.
func TestCluster(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Nodes(1))
	r := &rig{t: t, e: c.Endpoint, n: records(t)}
	r.limit = filepath.Join(t.TempDir(), "limit")
	r.do("go", "build", "-o", r.limit, "./limit")
	r.buildWeir()
	r.in = r.staged("in")
	r.do(r.limit, "load", "-brokers", r.e.Brokers()[0], "-topic", r.in, "-records", strconv.Itoa(r.n),
		"-keys", strconv.Itoa(stageKeys), "-anywhere")
	fmt.Printf("%d records, two keyed stages, %d subtasks, one broker\n\n", r.n, stageSubtasks)
	fmt.Println("| cores | instances | records/s | µs of CPU per record |")
	fmt.Println("|---|---|---|---|")
	for _, on := range []struct{ name, broker, instances string }{
		{"broker on one, instances on the other", "0", "1"}, {"both on both", "0,1", "0,1"},
	} {
		r.pin(c.Pid(1), on.broker)
		for _, n := range []int{1, 3} {
			rate, us := r.stages(n, on.instances)
			fmt.Printf("| %s | %d | %.0f | %.2f |\n", on.name, n, rate, us)
		}
	}
}
