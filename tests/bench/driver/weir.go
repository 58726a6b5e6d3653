//go:build bench

package driver

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/ports"
)

// Weir starts new processes for each job. Its CPU time includes the start.
type Weir struct {
	// Source is the directory from which the binary was built. For a ready-made binary such as
	// weir@/usr/bin/weir, it is the working tree.
	Source string

	rig    *Rig
	binary *Binary
}

func newWeir(t *testing.T, r *Rig, name string) *Weir {
	binary := Build(t, name)
	return &Weir{Source: binary.source, rig: r, binary: binary}
}

func (p Program) write(t *testing.T) (file string) {
	if len(p.Statements) == 0 {
		return writeFile(t, "job.yaml", p.Pipeline)
	}
	return WriteScript(t, strings.Join(p.Statements, ";\n")+";\n")
}

// jobSettings returns the variables that all instances of a job share.
func (w *Weir) jobSettings(name, store string) []string {
	s := w.rig.setup
	env := []string{
		"WEIR__JOB=" + name, fmt.Sprint("WEIR__PARALLELISM=", s.parallelism),
		"WEIR__CHECKPOINT__INTERVAL=" + s.Interval.String(), "WEIR__CHECKPOINT__STORE=" + store,
	}
	if s.memoryMiB > 0 {
		env = append(env, fmt.Sprintf("WEIR__MEMORY__LIMIT=%dMiB", s.memoryMiB))
	}
	return env
}

// WeirKafka is the kind of Weir that has its checkpoints in a topic.
const WeirKafka = "weir-kafka"

// WeirMiniBatch is the kind of Weir whose scripts have the setting that FlinkMiniBatch has.
const WeirMiniBatch = "weir-minibatch"

// store returns the URL of the checkpoint store of a job, and a function that counts the bytes
// written to it.
func (w *Weir) store(t *testing.T, name string) (string, meter) {
	if KindOf(w.binary.name) == WeirKafka {
		topic := name + "-weir-checkpoints"
		return "kafka://" + topic, w.rig.topicMeter(t, topic)
	}
	dir := filepath.Join(t.TempDir(), "checkpoints")
	return "file://" + dir, directoryMeter(dir)
}

// clusterSettings returns the variables of the instance that listens on peers[i].
func clusterSettings(t *testing.T, peers []string, i int) []string {
	if len(peers) == 1 {
		return nil
	}
	return []string{
		fmt.Sprint("WEIR__CLUSTER__ID=weir-", i), "WEIR__CLUSTER__PEERS=" + strings.Join(peers, ","),
		"WEIR__CLUSTER__LISTEN=" + peers[i], "WEIR__CLUSTER__ADVERTISE=" + peers[i], "WEIR__CLUSTER__DIR=" + t.TempDir(),
	}
}

// start launches the instances of a job on the cores of the system. Several instances form a
// cluster. Each serves HTTP on a port of its own, from which the job's Counts are read.
func (w *Weir) start(t *testing.T, p Program, name string) job {
	if KindOf(w.binary.name) == WeirMiniBatch {
		p.Statements = append([]string{"SET 'table.exec.mini-batch.enabled' = 'true'"}, p.Statements...)
	}
	file := p.write(t)
	peers := make([]string, w.rig.setup.instances)
	for i := range peers {
		peers[i] = ports.Free(t)
	}

	store, written := w.store(t, name)
	j := job{inputs: p.Inputs, written: written}
	var processes []*Process
	var env, listening []string
	for i := range peers {
		env = slices.Concat(commonSettings(t, w.rig.Broker()), w.jobSettings(name, store), clusterSettings(t, peers, i))
		listening = append(listening, ports.Free(t))
		env = append(env, "WEIR__HTTP__LISTEN="+listening[i])
		process := w.binary.launch(t, fmt.Sprint(name, "-", i), env,
			"taskset", "-c", w.rig.setup.systemCores(), w.binary.path, "run", file)
		processes = append(processes, process)
		j.pids = append(j.pids, process.pid)
	}

	j.used = func() float64 {
		return j.sum(func(pid int) float64 {
			seconds, _ := proc.Used(pid)
			return seconds
		})
	}
	j.counts = func(events int) Counts { return readCounts(t, listening, events) }
	j.stop = func() int64 {
		for _, process := range processes {
			w.checkMemory(t, process)
		}
		Stop(processes...)
		return w.lastCheckpoint(t, env, file)
	}
	return j
}

// checkMemory fails the test if the peak memory of p has exceeded MEMORY_MIB.
func (w *Weir) checkMemory(t *testing.T, p *Process) {
	limit := w.rig.setup.memoryMiB
	if peak := p.PeakMiB(); limit > 0 && peak > float64(limit) {
		t.Errorf("the peak memory is %.0f MiB, and memory.limit is %d MiB", peak, limit)
	}
}

// lastCheckpoint returns the bytes of the job's last checkpoint, which weir checkpoint inspect
// lists first. env has the variables of any instance, and file is the job's script or pipeline
// file.
func (w *Weir) lastCheckpoint(t *testing.T, env []string, file string) int64 {
	var manifests []struct {
		Bytes int64 `json:"bytes"`
	}
	inspect := []string{w.binary.path, "checkpoint", "inspect", file, "--output", "json"}
	must(t, json.Unmarshal(run(t, slices.Concat([]string{"env"}, env, inspect)...), &manifests))
	return manifests[0].Bytes
}
