//go:build bench

package bench

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
)

// profiles keeps a text of about a kilobyte for each key, and how many records the key has had:
// each record reads all that, and writes it back.
const profiles = `version: 1
job: %s
kafka: {brokers: ["%s"]}
memory: {limit: %s}
checkpoint: {interval: %s, store: "file://%s/checkpoints"}
state: {dir: %s/state, cache: %s}
parallelism: 2
http: {listen: "127.0.0.1:%d"}
log: {level: warn}
sources: {profiles: {topic: %s, format: string}}
operators:
  latest: {from: profiles, key: key, aggregate: {n: count(), profile: max(value)}}
  changes: {from: latest, map: n}
sinks: {out: {from: changes, topic: %s, format: int64}}
`

// brokerOptions returns the options of a broker that leaves the disk to the job. A broker usually
// has its own disks and page cache. Here its log would push the job's state out of the page cache.
// So the log is kept in memory if possible, and retains little more than the job's backlog.
func brokerOptions() []kafkatest.Option {
	options := []kafkatest.Option{kafkatest.Private(), kafkatest.Properties("log.retention.check.interval.ms=1000")}
	if _, err := os.Stat("/dev/shm"); err == nil {
		options = append(options, kafkatest.In("/dev/shm"))
	}
	return options
}

// kept are the settings of the input's topic: how much of it stays.
var kept = []string{"segment.bytes=16777216", "retention.bytes=134217728", "file.delete.delay.ms=1000"}

// ahead is how many records the load is ahead of the job at most. The broker keeps three times that.
const ahead = 400_000

// scale is how large the state is and how long it is changed.
type scale struct {
	keys    int
	minutes float64
	// cache and memory are those of the job, in bytes.
	cache, memory int64
	// turns is how often the two intervals are compared.
	turns int
}

// newScale reads STATE_GB, MINUTES, TURNS, CACHE_MB and LIMIT_MB. Without the last two the state is
// twenty times as large as the cache, and the limit what belongs to it: 512 MiB and 1.5 GiB for 10
// GB.
func newScale(t *testing.T) scale {
	number := func(name string, otherwise float64) float64 {
		text := os.Getenv(name)
		if text == "" {
			return otherwise
		}
		n, err := strconv.ParseFloat(text, 64)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		return n
	}
	gb := number("STATE_GB", 0.5)
	s := scale{keys: int(gb * 1e9 / profileBytes), minutes: number("MINUTES", 1), turns: int(number("TURNS", turns))}
	cache := number("CACHE_MB", gb*51.2)
	s.cache = int64(cache) << 20
	s.memory = int64(number("LIMIT_MB", 512+2*cache)) << 20
	return s
}

// profileJob is a run of the job, again and again from where it stopped.
type profileJob struct {
	*rig
	scale
	dir, name, out string
	port           int
	cmd            *exec.Cmd
	// peak is the most memory that a process of the job has had, in bytes.
	peak float64
	// longestStart is the longest time from the start of a process that has all of the state to its first record.
	longestStart time.Duration
	// begun is how many records were written before the process was started, which has them behind it.
	begun int64
}

func (j *profileJob) start(interval string) {
	j.t.Helper()
	file := filepath.Join(j.dir, "pipeline.yaml")
	text := fmt.Sprintf(profiles, j.name, j.e.Brokers()[0], fmt.Sprint(j.memory), interval, j.dir, j.dir,
		fmt.Sprint(j.cache), j.port, j.in, j.out)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		j.t.Fatal(err)
	}
	j.cmd = exec.CommandContext(j.t.Context(), j.weir, "run", file)
	j.cmd.Stdout, j.cmd.Stderr = os.Stderr, os.Stderr
	if err := j.cmd.Start(); err != nil {
		j.t.Fatal(err)
	}
	j.profile("state-"+interval, j.cmd.Process.Pid)
}

func (j *profileJob) stop() {
	j.t.Helper()
	j.peak = max(j.peak, j.mostHeld())
	if err := j.cmd.Process.Signal(os.Interrupt); err != nil {
		j.t.Fatal(err)
	}
	if err := j.cmd.Wait(); err != nil {
		j.t.Fatalf("weir run: %v", err)
	}
}

// mostHeld is the most memory that the process has had resident.
func (j *profileJob) mostHeld() float64 {
	j.t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", j.cmd.Process.Pid))
	if err != nil {
		j.t.Fatal(err)
	}
	for l := range strings.Lines(string(status)) {
		if v, ok := strings.CutPrefix(l, "VmHWM:"); ok {
			kb, _ := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(v), " kB"), 64)
			return kb * 1024
		}
	}
	j.t.Fatal("the job has ended")
	return 0
}

// status asks the job; ok is false while it does not answer yet.
func (j *profileJob) status() (s jobstatus.Status, ok bool) {
	resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/api/v1/job", j.port))
	if err != nil {
		return s, false
	}
	defer resp.Body.Close()
	return s, json.NewDecoder(resp.Body).Decode(&s) == nil
}

// reading is how far a process of the job is. The phases are read apart.
type reading struct {
	at                         time.Time
	records, changed, uploaded int64
	entries, bytes             int64
	checkpoint                 int64
	phases                     map[string]histogram
}

func (j *profileJob) read() reading {
	r := reading{at: time.Now()}
	s, ok := j.status()
	if !ok {
		return r
	}
	for _, t := range s.Subtasks {
		r.records += t.RecordsIn
	}
	for _, o := range s.States {
		r.changed += o.ChangedBytes
		r.uploaded += o.UploadedBytes
		r.entries += o.Entries
		r.bytes += o.Bytes
	}
	if s.Checkpoints.Committed != nil {
		r.checkpoint = s.Checkpoints.Committed.ID
	}
	return r
}

// until waits until the process has read the given number of records, and returns that reading.
func (j *profileJob) until(records int64, within time.Duration) reading {
	j.t.Helper()
	r := j.read()
	for deadline := time.Now().Add(within); r.records < records; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			j.t.Fatalf("only %d of %d records after %v", r.records, records, within)
		}
		r = j.read()
	}
	return r
}

// TestState runs a job whose state is much larger than its memory: it is built, changed by a
// hundredth in each second, and then as fast as the job can, with a checkpoint each second and each
// minute. All that comes out is checked.
func TestState(t *testing.T) {
	s := newScale(t)
	t.Setenv("WEIR_BROKER_JIT", "4")
	r := &rig{t: t, e: kafkatest.Start(t, brokerOptions()...).Endpoint}
	r.buildWeir()
	r.in = r.topic("profiles", kept...)
	j := &profileJob{
		rig: r, scale: s, dir: t.TempDir(), name: r.e.CreateTopic("job", 1), out: r.topic("changes", kept[0], kept[2]),
		port: freePort(t),
	}
	load := newProfileLoad(t, r.e.Brokers()[0], r.in, s.keys)
	fmt.Printf("%d keys of %d bytes, cache %d MiB, memory limit %d MiB\n", s.keys, profileBytes, s.cache>>20, s.memory>>20)

	j.start("1s")
	j.build(load)
	from, to := j.steady(load)
	j.report(from, to)
	j.finish(load)
	load.judge(j.out)
	often, seldom := j.throughput(load)
	r.line("state-memory-of-limit", j.peak/float64(s.memory), 1)
	if s.turns > 0 {
		r.line("state-restart-to-first-record-s", j.longestStart.Seconds(), 1)
		r.line("state-interval-60s-to-1s", seldom/often, 1/0.85)
	}
	load.judge(j.out)
}

// pause waits until the job is not too far behind the load.
func (j *profileJob) pause(load *profileLoad) {
	j.t.Helper()
	if load.total%(ahead/4) == 0 {
		j.until(load.total-j.begun-ahead, time.Minute)
	}
}

// finish ends the process when it has read all.
func (j *profileJob) finish(load *profileLoad) {
	j.t.Helper()
	load.flush()
	j.until(load.total-j.begun, time.Minute)
	j.stop()
	j.begun = load.total
}

// build fills the state.
func (j *profileJob) build(load *profileLoad) {
	j.t.Helper()
	begin := time.Now()
	for key := range j.keys {
		j.pause(load)
		load.write(uint32(key))
	}
	load.flush()
	r := j.until(int64(j.keys), time.Minute)
	took := time.Since(begin).Seconds()
	fmt.Printf("built in %.0f s, %.0f records/s, checkpoint %d; uploaded %.2f of what changed; peak %.0f MiB\n",
		took, float64(j.keys)/took, r.checkpoint,
		float64(r.uploaded)/float64(r.changed), j.mostHeld()/(1<<20))
}

// steady changes a hundredth of the keys in each second, or as many as the job keeps up with.
func (j *profileJob) steady(load *profileLoad) (from, to reading) {
	j.t.Helper()
	from = j.read()
	from.phases = phases(j.port)
	// behind is the lag in seconds at which the input pauses. The records due meanwhile are sent
	// afterwards.
	const steps, behind = 10, 2
	ticker := time.NewTicker(time.Second / steps)
	defer ticker.Stop()
	to = from
	last := from
	written, rate := int64(0), float64(j.keys)/100
	for end := from.at.Add(time.Duration(j.minutes * float64(time.Minute))); time.Now().Before(end); to = j.read() {
		if to.at.Sub(last.at) > 30*time.Second {
			to.phases = phases(j.port)
			fmt.Printf("%3.0f s: %s\n", to.at.Sub(from.at).Seconds(), j.between(last, to))
			last = to
		}
		<-ticker.C
		due := min(int64(time.Since(from.at).Seconds()*rate), to.records-from.records+int64(behind*rate))
		for ; written < due; written++ {
			load.add(load.any(), visit)
		}
		load.send()
	}
	load.flush()
	to.phases = phases(j.port)
	return from, to
}

// of is a quantile of how long a phase of checkpoints took between two readings, in seconds.
func (r reading) of(from reading, phase string, q float64) float64 {
	return r.phases[phase].since(from.phases[phase]).quantile(q)
}

// between says what the job did between two readings.
func (j *profileJob) between(from, to reading) string {
	rate := float64(to.records-from.records) / to.at.Sub(from.at).Seconds()
	return fmt.Sprintf("%.0f records/s, %.2f %% of the keys; %d checkpoints, p50 %.2f s, p99 %.2f s; "+
		"%.0f MB changed, %.0f MB uploaded", rate, 100*rate/float64(j.keys),
		to.checkpoint-from.checkpoint, to.of(from, "total", 0.5), to.of(from, "total", 0.99),
		float64(to.changed-from.changed)/1e6, float64(to.uploaded-from.uploaded)/1e6)
}

func (j *profileJob) report(from, to reading) {
	j.t.Helper()
	of := func(phase string, q float64) float64 { return to.of(from, phase, q) }
	fmt.Printf("in all: %s; peak %.0f MiB, tables %.0f MiB\n",
		j.between(from, to), j.mostHeld()/(1<<20), float64(to.bytes)/(1<<20))
	fmt.Printf("a checkpoint: freeze p50 %.3f ms, p99 %.3f ms; persist p50 %.2f s, p99 %.2f s\n",
		1000*of("freeze", 0.5), 1000*of("freeze", 0.99), of("persist", 0.5), of("persist", 0.99))
	j.line("state-freeze-p99-ms", 1000*of("freeze", 0.99), 5)
	j.line("state-uploaded-to-changed", float64(to.uploaded-from.uploaded)/float64(to.changed-from.changed), 1.5)
	j.line("state-checkpoint-p99-s", of("total", 0.99), 2)
}

// throughput returns the records a second with a checkpoint each second, and with one each minute,
// where there is always more to read. They take turns.
func (j *profileJob) throughput(load *profileLoad) (often, seldom float64) {
	j.t.Helper()
	for range j.turns {
		for _, interval := range []string{"1s", "60s"} {
			j.restart(load, interval)
			j.feed(load, 10*time.Second)
			from := j.read()
			j.feed(load, time.Minute) // which has one of the rare checkpoints
			to := j.read()
			got := float64(to.records-from.records) / to.at.Sub(from.at).Seconds()
			fmt.Printf("interval %s: %.0f records/s, peak %.0f MiB\n", interval, got, j.mostHeld()/(1<<20))
			if interval == "1s" {
				often += got / float64(j.turns)
			} else {
				seldom += got / float64(j.turns)
			}
			j.finish(load)
		}
	}
	return often, seldom
}

// restart starts the job on its state, with a record waiting.
func (j *profileJob) restart(load *profileLoad, interval string) {
	j.t.Helper()
	load.add(load.any(), visit)
	load.flush()
	began := time.Now()
	for j.start(interval); j.read().records == 0; time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			j.t.Fatal("no record was read within a minute")
		}
	}
	took := time.Since(began)
	j.longestStart = max(j.longestStart, took)
	fmt.Printf("started again: first record after %.2f s\n", took.Seconds())
}

// feed has random keys change for so long.
func (j *profileJob) feed(load *profileLoad, long time.Duration) {
	j.t.Helper()
	for end := time.Now().Add(long); time.Now().Before(end); {
		j.pause(load)
		load.add(load.any(), visit)
	}
}
