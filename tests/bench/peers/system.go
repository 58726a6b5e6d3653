package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// system is a program under test, with its configuration.
type system struct {
	// name identifies the system in the results.
	name    string
	program program
	// memory makes a JVM system keep its state on the heap instead of in RocksDB.
	memory bool
	// heap overrides the JVM's heap size.
	heap string
	// instances is the number of processes in a workload that kills one of them, the victim, and
	// measures the outage. If there is only one process, it is restarted after the kill.
	instances int
	// follower makes the victim a Weir follower instead of the coordinator.
	follower bool
	// tables overrides Weir's memory for state, in bytes.
	tables int64
	// settings go to the end of the command line.
	settings []string
	// once limits the system to the first interval and the first repetition.
	once bool
	// share is the input rate under load, as a fraction of the system's peak rate. With 0, it is
	// loadShare.
	share float64
}

// program is what a system runs.
type program string

const (
	runsWeir    program = "weir"
	runsFranz   program = "franz"
	runsStreams program = "streams"
	runsFlink   program = "flink"
)

var (
	weir          = system{name: "Weir", program: runsWeir}
	franz         = system{name: "franz-go", program: runsFranz}
	streams       = system{name: "Kafka Streams", program: runsStreams}
	streamsRocks  = system{name: "Kafka Streams, RocksDB", program: runsStreams}
	streamsMemory = system{name: "Kafka Streams, in memory", program: runsStreams, memory: true}
	flink         = system{name: "Flink", program: runsFlink}
	flinkRocks    = system{name: "Flink, RocksDB", program: runsFlink}
	flinkMemory   = system{name: "Flink, HashMap", program: runsFlink, memory: true}
)

const usualHeap = "2g"

// within returns the system with a heap of mb megabytes, to be run once. A JVM uses all the heap
// that it is given, so its memory use is meaningful only with a small heap.
func (s system) within(mb int) system {
	s.name, s.heap, s.once = fmt.Sprintf("%s, %d MB heap", s.name, mb), fmt.Sprint(mb, "m"), true
	return s
}

// caching returns Weir with mib MiB of memory for state.
func (s system) caching(mib int64) system {
	s.name, s.tables = fmt.Sprintf("%s, %d MiB for state", s.name, mib), mib<<20
	return s
}

// following returns Weir with a follower as the victim.
func (s system) following() system {
	s.name, s.follower = s.name+", a follower", true
	return s
}

// eased returns the system loaded at half its peak rate. Weir's peak rate is so high that the core
// which runs the broker and the sender may be unable to supply a larger share of it.
func (s system) eased() system {
	s.name, s.share = s.name+easedName, 0.5
	return s
}

const easedName = ", at half of its rate"

// as returns the system under another name.
func (s system) as(name string) system {
	s.name = name
	return s
}

// of returns the system with the given number of instances.
func (s system) of(instances int) system {
	s.instances = instances
	return s
}

// restarted returns the system as one process, which is restarted after the kill.
func (s system) restarted() system {
	s.name, s.instances = s.name+", restarted", 1
	return s
}

// tuned returns the system with settings for quick recovery.
func (s system) tuned(settings ...string) system {
	s.name, s.settings = s.name+", tuned", settings
	return s
}

// streamsSession tunes Kafka Streams for fast recovery. A dead process is detected as early as the
// brokers allow, its transaction has timed out by then, and a standby has its state.
var streamsSession = []string{
	"x.consumer.session.timeout.ms=6000", "x.consumer.heartbeat.interval.ms=1500",
	"x.producer.transaction.timeout.ms=6000", "x.num.standby.replicas=1",
}

// job has the parameters of one process of a system.
type job struct {
	// app is the name of the job, broker is the address of Kafka, and in and out are topics.
	app, broker, in, out string
	// dir is the process's own empty directory. store is the checkpoint directory, which instances
	// share. port is a free port to listen on.
	dir, store string
	port       int
	// instance is the process's index in peers, which is empty for a single instance.
	instance int
	peers    []string
	// resumes makes the process continue from the last checkpoint.
	resumes bool
}

// more returns the name of the i-th additional output topic, counting from 1.
func (j job) more(i int) string { return fmt.Sprint(j.out, "-", i) }

const pipeline = `version: 1
job: %s
kafka: {brokers: ["%s"], compression: none}
checkpoint: {interval: %s, store: "file://%s"}
state: {dir: %s/state}
parallelism: 1
http: {listen: "127.0.0.1:%d"}
log: {level: warn}
`

// works has the rest of the pipeline for each kind of work, with placeholders for the topics.
var works = map[work]string{
	copying: `sources: {in: {topic: %s}}
sinks:
  out: {from: in, topic: %s, format: raw}
`,
	counting: `sources: {in: {topic: %s}}
operators: {count: {from: in, key: key, aggregate: {count: count()}}}
sinks: {out: {from: count, topic: %s, format: int64}}
`,
	keeping: `sources: {in: {topic: %s, format: string}}
operators:
  latest: {from: in, key: key, aggregate: {n: count(), profile: last(value)}}
  changes: {from: latest, map: n}
sinks: {out: {from: changes, topic: %s, format: int64}}
`,
}

// pipeline writes Weir's pipeline file and returns its path.
func (j job) pipeline(c cell) (string, error) {
	file := filepath.Join(j.dir, "pipeline.yaml")
	text := fmt.Sprintf(pipeline, j.app, j.broker, c.interval, j.store, j.dir, j.port) +
		fmt.Sprintf(works[c.work], j.in, j.out)
	for i := 1; i < c.sinks; i++ {
		text += fmt.Sprintf("  out%d: {from: in, topic: %s, format: raw}\n", i, j.more(i))
	}
	if j.peers != nil {
		text += fmt.Sprintf("cluster: {id: weir-%d, listen: \"%s\", dir: %s/raft, peers: [\"%s\"]}\n",
			j.instance, j.peers[j.instance], j.dir, strings.Join(j.peers, `", "`))
	}
	return file, os.WriteFile(file, []byte(text), 0o600)
}

// command is the command line of a cell.
func (b *built) command(c cell, j job) ([]string, error) {
	args, err := b.words(c, j)
	return append(args, c.settings...), err
}

// words returns the command line of a cell without the system's own settings. For Weir, it also
// writes the pipeline file.
func (b *built) words(c cell, j job) ([]string, error) {
	switch c.program {
	case runsWeir:
		file, err := j.pipeline(c)
		args := []string{b.runs, "run", file}
		if c.work == keeping || c.tables > 0 {
			args = append([]string{"env", fmt.Sprint("WEIR__STATE__CACHE=", cmp.Or(c.tables, c.cache()))}, args...)
		}
		return args, err
	case runsFranz:
		return []string{
			b.franz, "-brokers", j.broker, "-in", j.in, "-out", j.out, "-app", j.app, "-interval", c.interval.String(),
		}, nil
	case runsStreams:
		return b.java("streams", "StreamsPeer", c, j), nil
	case runsFlink:
		return b.java("flink", "FlinkPeer", c, j), nil
	}
	return nil, fmt.Errorf("no program %s", c.program)
}

// oneTable is the most keys that one SSTable of Flink's RocksDB should have. The block cache has 64
// shards of 7 MB. At ten bits per key, the Bloom filter of 5.6M keys fits in no shard, and is read
// from disk for each record. A default SSTable of 64 MB has more keys than that, so larger states
// get smaller SSTables.
const oneTable = 5_000_000

// java returns the command line of Kafka Streams or Flink. module is a directory of java/, and
// class is its main class, which takes its parameters as NAME=VALUE.
func (b *built) java(module, class string, c cell, j job) []string {
	heap, store := usualHeap, "rocksdb"
	if c.managed() {
		heap = clusterHeap
	}
	if c.heap != "" {
		heap = c.heap
	}
	if c.memory {
		store = "memory"
	}
	args := []string{
		"java", "-Xms" + heap, "-Xmx" + heap, "-XX:+UseSerialGC", fmt.Sprint("-Dcache=", c.cache()),
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/java.util=ALL-UNNAMED",
		"--add-opens=java.base/java.nio=ALL-UNNAMED",
		"-cp", filepath.Join(b.jvm, module, "lib", "*"), class,
		"brokers=" + j.broker, "in=" + j.in, "out=" + j.out, "app=" + j.app, "dir=" + j.dir, "work=" + string(c.work),
		"store=" + store,
		fmt.Sprint("interval=", c.interval.Milliseconds()), fmt.Sprint("port=", j.port), "checkpoints=" + j.store,
	}
	if c.grown && module == "flink" { // Flink falls behind, and barriers would wait behind full buffers
		args = append(args, "flink.taskmanager.network.memory.buffer-debloat.enabled=true",
			"flink.taskmanager.network.memory.buffer-debloat.target=50ms")
	}
	// Smaller SSTables keep their filters in the block cache; see oneTable.
	if c.work == counting && c.keys > oneTable && module == "flink" {
		args = append(args, "flink.state.backend.rocksdb.compaction.level.target-file-size-base=16mb")
	}
	if c.managed() {
		args = append(args, j.role()...)
	}
	if j.resumes && module == "flink" {
		args = append(args, "restore="+lastCheckpoint(j.store))
	}
	return args
}

// lastCheckpoint returns the directory of Flink's last completed checkpoint, or "".
func lastCheckpoint(store string) (last string) {
	all, _ := filepath.Glob(filepath.Join(store, "*", "chk-*", "_metadata")) // the pattern is well formed
	most := -1
	for _, file := range all {
		dir := filepath.Dir(file)
		if n, err := strconv.Atoi(strings.TrimPrefix(filepath.Base(dir), "chk-")); err == nil && n > most {
			most, last = n, dir
		}
	}
	return last
}
