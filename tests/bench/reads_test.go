//go:build bench

package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/s3test"
)

const readsPipeline = `version: 1
job: %s
kafka: {brokers: ["%s"]}
checkpoint: {interval: 1s, %s}
cluster: {peers: ["%s"]}
parallelism: 1
log: {level: error}
sources: {in: {topic: %s}}
operators: {count: {from: in, key: key, aggregate: {n: count()}}}
sinks: {out: {from: count, topic: %s, format: int64}}
`

// readPhase is a period with a steady rate of requests.
type readPhase struct {
	name            string
	keys, perSecond int
	length          time.Duration
}

// TestReads prints the latency of state reads while three instances count records. All reads go to
// an instance that is neither the coordinator nor the owner of the keys. BENCH_KEYS and BENCH_RATE
// set the keys and the records per second. BENCH_WEIR names another binary to measure.
func TestReads(t *testing.T) {
	r := &rig{t: t, e: kafkatest.Start(t, kafkatest.Nodes(1)).Endpoint, weir: os.Getenv("BENCH_WEIR")}
	if r.weir == "" {
		r.buildWeir()
	}
	keys, rate := numberFrom(t, "BENCH_KEYS", 200_000), numberFrom(t, "BENCH_RATE", 50_000)
	fmt.Printf("%d keys, %d records/s, three instances, a checkpoint every second\n\n", keys, rate)
	fmt.Println("| store | request | requests/s | p50 ms | p99 ms | failed | age of state, " +
		"p50 ms | records/s | CPU of the job, cores | checkpoint, p50 ms |")
	fmt.Println("|---|---|---|---|---|---|---|---|---|---|")
	for _, store := range []string{"file", "s3"} {
		t.Run(store, func(t *testing.T) {
			j := startReadJob(t, r, store, keys)
			var writing sync.WaitGroup
			defer writing.Wait()
			stop := make(chan struct{})
			defer close(stop)
			writing.Go(func() { writeSteadily(j.load, rate, stop) })
			for _, p := range []readPhase{
				{"none", 0, 0, 3 * time.Second}, {"1 key", 1, 500, 5 * time.Second}, {"20 keys", 20, 200, 5 * time.Second},
			} {
				fmt.Printf("| %s | %s | %d | %s |\n", store, p.name, p.perSecond, j.measure(p))
			}
		})
	}
}

func numberFrom(t *testing.T, variable string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(variable), strconv.Itoa(otherwise)))
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

// readJob is a job under load.
type readJob struct {
	t         *testing.T
	instances []*running
	load      *profileLoad
	client    *http.Client
	// target is the address of the instance that is read, and foreign are the keys of the others.
	target  string
	foreign [][]byte
	// coordinatorPort is the HTTP port of the coordinator.
	coordinatorPort int
}

func startReadJob(t *testing.T, parent *rig, store string, keys int) *readJob {
	r := &rig{t: t, e: parent.e, weir: parent.weir}
	dir := t.TempDir()
	section := fmt.Sprintf(`store: "file://%s"`, dir)
	if store == "s3" {
		s := s3test.Start(t)
		dir, section =
			s.Dir, fmt.Sprintf(`store: "s3://%s", s3: {endpoint: "%s", region: %s, access_key: %s, secret_key: %s}`,
				s3test.Bucket, s.URL, s3test.Region, s3test.AccessKey, s3test.SecretKey)
	}
	r.in = r.topic("in")
	j := &readJob{
		t: t, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}, Timeout: 15 * time.Second},
	}
	t.Cleanup(j.client.CloseIdleConnections)
	j.start(r, section)
	j.load = newProfileLoad(t, r.e.Brokers()[0], r.in, keys)
	for key := range uint32(keys) {
		j.load.add(key, visit)
	}
	j.load.flush()
	j.chooseTarget(r.e, dir, keys)
	return j
}

func (j *readJob) start(r *rig, store string) {
	peers := []string{ports.Free(j.t), ports.Free(j.t), ports.Free(j.t)}
	file := filepath.Join(j.t.TempDir(), "pipeline.yaml")
	text := fmt.Sprintf(readsPipeline, r.e.CreateTopic("job", 1), r.e.Brokers()[0], store, strings.Join(peers, `", "`),
		r.in, r.topic("out"))
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		j.t.Fatal(err)
	}
	for i, peer := range peers {
		m := &running{address: ports.Free(j.t), cmd: exec.CommandContext(j.t.Context(), r.weir, "run", file)}
		m.cmd.Env = append(os.Environ(), "WEIR__HTTP__LISTEN="+m.address, fmt.Sprint("WEIR__CLUSTER__ID=weir-", i),
			"WEIR__CLUSTER__LISTEN="+peer,
			"WEIR__CLUSTER__DIR="+j.t.TempDir(), "WEIR__STATE__DIR="+j.t.TempDir())
		m.cmd.Stdout, m.cmd.Stderr = os.Stderr, os.Stderr
		if err := m.cmd.Start(); err != nil {
			j.t.Fatal(err)
		}
		j.t.Cleanup(func() { _ = m.cmd.Wait() }) // the end of the test has killed it
		j.instances = append(j.instances, m)
	}
}

// chooseTarget waits for a checkpoint with all keys, and takes the owners of keys from its manifest in dir.
func (j *readJob) chooseTarget(e *kafkatest.Endpoint, dir string, keys int) {
	var status jobstatus.Status
	var m *checkpoint.Manifest
	e.Until("a checkpoint with all keys", func(ctx context.Context) (err error) {
		status, err = admin.Fetch(ctx, j.client, j.instances[0].address)
		if err != nil || status.Checkpoints.Committed == nil || len(status.Members) != 3 {
			return fmt.Errorf("no commit of three instances: %w", err)
		}
		text, err := os.ReadFile(filepath.Join(dir, status.Checkpoints.Committed.Manifest))
		if err == nil {
			m, err = checkpoint.Decode(text)
		}
		if err == nil && recordsIn(m) < int64(keys) {
			err = fmt.Errorf("it has %d records", recordsIn(m))
		}
		return err
	})
	addressOf := func(member jobstatus.Member) string { return j.instances[member.Instance[len("weir-")]-'0'].address }
	worker := status.Members[1] // the coordinator comes first
	j.target = addressOf(worker)
	j.coordinatorPort, _ = strconv.Atoi(strings.TrimPrefix(addressOf(status.Members[0]), "127.0.0.1:"))
	var owned []record.KeyGroup
	for _, h := range m.States {
		if slices.Contains(worker.Subtasks, h.Subtask) {
			owned = append(owned, h.KeyGroups...)
		}
	}
	for i := range uint64(keys) {
		if key := binary.BigEndian.AppendUint64(nil, i); !slices.Contains(owned, record.GroupOf(key, m.Groups)) {
			j.foreign = append(j.foreign, key)
		}
	}
}

func recordsIn(m *checkpoint.Manifest) (n int64) {
	for _, p := range m.Positions {
		n += p.Offset
	}
	return n
}

// writeSteadily writes records of random keys until stop is closed.
func writeSteadily(load *profileLoad, rate int, stop <-chan struct{}) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	began, before := time.Now(), load.total
	for {
		select {
		case <-stop:
			load.flush()
			return
		case <-tick.C:
		}
		for due := before + int64(time.Since(began).Seconds()*float64(rate)); load.total < due; {
			load.add(load.any(), visit)
		}
		load.send()
	}
}

// measure returns the columns of a phase. Requests begin on schedule, however long earlier ones take.
func (j *readJob) measure(p readPhase) string {
	if p.keys > 0 {
		_, _, _ = j.read(100) // the first reads of an instance fill its cache
	}
	var mu sync.Mutex
	var took, ages []float64
	var failures []error
	var requests sync.WaitGroup
	records, cpu := at(j.instances)
	checkpoints, began := phases(j.coordinatorPort)["total"], time.Now()
	for i := range p.perSecond * int(p.length.Seconds()) {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(p.perSecond))))
		requests.Go(func() {
			latency, age, err := j.read(p.keys)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failures = append(failures, err)
			} else {
				took, ages = append(took, latency.Seconds()*1000), append(ages, age.Seconds()*1000)
			}
		})
	}
	requests.Wait()
	time.Sleep(time.Until(began.Add(p.length)))
	recordsAfter, cpuAfter := at(j.instances)
	seconds := time.Since(began).Seconds()
	if len(failures) > 0 {
		j.t.Errorf("%s: %d requests failed, the first with: %v", p.name, len(failures), failures[0])
	}
	return fmt.Sprintf("%.2f | %.2f | %d | %.0f | %.0f | %.2f | %.0f",
		quantileOf(took, 0.5), quantileOf(took, 0.99), len(failures), quantileOf(ages, 0.5),
		float64(recordsAfter-records)/seconds, (cpuAfter-cpu)/seconds,
		1000*phases(j.coordinatorPort)["total"].since(checkpoints).quantile(0.5))
}

func quantileOf(values []float64, q float64) float64 {
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[int(q*float64(len(values)))]
}

// read reads n random keys in one request. It returns the latency and the age of the checkpoint.
func (j *readJob) read(n int) (latency, age time.Duration, err error) {
	keys := make([][]byte, n)
	for i := range keys {
		keys[i] = j.foreign[rand.IntN(len(j.foreign))]
	}
	body, _ := json.Marshal(map[string]any{"keys": keys, "base64": true}) // bytes and a bool
	route := "http://" + j.target + "/api/v1/state/count"
	var resp *http.Response
	began := time.Now()
	if n == 1 {
		resp, err = j.client.Get(route + "/" + url.PathEscape(string(keys[0])))
	} else {
		resp, err = j.client.Post(route, "application/json", bytes.NewReader(body))
	}
	if err != nil {
		return 0, 0, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	latency = time.Since(began)
	var reply struct{ Taken time.Time }
	if err == nil && (bytes.Count(text, []byte(`"value":{"n":`)) != n || json.Unmarshal(text, &reply) != nil) {
		err = fmt.Errorf("%s: %.200s", resp.Status, text)
	}
	return latency, time.Since(reply.Taken), err
}
