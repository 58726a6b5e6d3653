package cli

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/tool/instance"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// forbiddenAddress returns an address at which any connection fails the test.
func forbiddenAddress(t *testing.T) string {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.Config.ConnState = func(net.Conn, http.ConnState) { t.Error("the playground connected to a configured address") }
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func wantEmptyDir(t *testing.T, dir string) {
	t.Helper()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%s holds %v, error %v", dir, left, err)
	}
}

// startPlayground returns the process, and a function that waits for a pattern in its output and
// returns the last group.
func startPlayground(t *testing.T, env []string, args ...string) (*instance.Instance, func(pattern string) string) {
	log := filepath.Join(t.TempDir(), "log")
	i, err := instance.New(log, append(env, asCommand+"=1"), append([]string{os.Args[0], "playground"}, args...)...)
	if err == nil {
		err = i.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(i.Stop(kafkatest.Patience), i.Close()); err != nil || t.Failed() {
			t.Errorf("%v\n%s", err, i.LastLines())
		}
	})
	return i, func(pattern string) string {
		var match []string
		await(t, pattern, func() bool {
			text, _ := os.ReadFile(log) // the next try reads again
			match = regexp.MustCompile(pattern).FindStringSubmatch(string(text))
			return match != nil
		})
		return match[len(match)-1]
	}
}

func TestPlaygroundRunsAJobInIsolation(t *testing.T) {
	t.Parallel()
	files, address, store, temp := &topicBed{t: t}, forbiddenAddress(t), t.TempDir(), t.TempDir()
	schema := files.write("a.avsc", `{"type":"record","name":"A","fields":[{"name":"n","type":"long"}]}`)
	file := files.write("p.yaml", fmt.Sprintf(`version: 1
job: j
kafka: {brokers: ["%[1]s"], tls: {enable: true}}
x-shared: &shared {schema_registry: {url: "http://%[1]s"}, tracing: {endpoint: "http://%[1]s"}}
<<: *shared
checkpoint: {store: "file://%[2]s/a"}
savepoints: {every: 1s, store: "file://%[2]s/b"}
state: {dir: "%[2]s/c"}
sources: {src: {topic: in, format: avro, schema: {file: %[3]q}, on_error: dead_letter, dead_letter: dead}}
operators: {large: {from: src, filter: n > 500}}
sinks: {out: {from: large, topic: out, format: avro}}`, address, store, schema))
	i, printed := startPlayground(t, []string{
		"TMPDIR=" + temp, "WEIR__KAFKA__BROKERS=" + address, "WEIR__SCHEMA_REGISTRY__URL=http://" + address,
		"WEIR__CHECKPOINT__STORE=file://" + store + "/d", "WEIR__STATE__DIR=" + store + "/e", "WEIR__HTTP__LISTEN=" + address,
	}, file)
	succeed := func(line, want string) {
		if status, out, errOut := weir(t, strings.Fields(line)...); status != exitFine || !strings.Contains(out, want) {
			t.Fatalf("%s: status %d, want %q\n%s%s", line, status, want, out, errOut)
		}
	}
	if text, err := os.ReadFile(printed(`weir produce (\S+) `)); err != nil ||
		regexp.MustCompile(`(?m)^(<<|tracing|savepoints)`).Match(text) {
		t.Errorf("the job's copy of the file keeps a section of the deployment, error %v:\n%s", err, text)
	}
	produce := printed(`write +weir (.*)\n`) + " --input " + files.write("a.jsonl", `{"n":777}`)
	succeed(produce, "wrote 1 record")
	succeed(produce+" --format raw", "wrote 1 record")
	printed(`out +\w+ +{"n":50\d}`)
	printed(`out +- +{"n":777}`)
	printed(`dead letter: in/0/\d+: `)
	succeed(printed(`read +weir (.*)\n`)+" --from earliest", `{"n":777}`)
	succeed("status -o json --address "+printed(`web page +http://(.*)/\n`), `"job": "j"`)

	if err := i.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	exit := <-i.Exited()
	if ended := i.Ended(exit); exit != nil {
		t.Error(ended)
	}
	wantEmptyDir(t, store)
	wantEmptyDir(t, temp)
	if strings.Contains(processes(t), temp) {
		t.Error("the job still runs")
	}
}

func TestPlaygroundFailures(t *testing.T) {
	files, address, temp := &topicBed{t: t}, forbiddenAddress(t), t.TempDir()
	t.Setenv(asCommand, "1")
	t.Setenv("TMPDIR", temp)
	t.Setenv("WEIR__KAFKA__BROKERS", address)
	t.Setenv("WEIR__SCHEMA_REGISTRY__URL", "http://"+address)
	starter, port := starterFile(t), address[strings.LastIndex(address, ":")+1:]
	services := files.write("p.yaml", fmt.Sprintf(`{version: 1, job: j, sources: {a: {topic: a, format: json}},
  operators: {b: {from: a, call: {url: %q}}}, sinks: {c: {from: b, topic: c, deliver: {url: %[1]q}}}}`,
		"http://"+address))
	strict := files.write("p.yaml", `{version: 1, job: j, sources: {a: {topic: a, format: json}},
  operators: {b: {from: a, filter: n > 0}}, sinks: {c: {from: b, topic: c}}}`)
	for line, want := range map[string]string{
		files.pipelineWithSource("topic: in, format: avro"): "never reads your registry",
		services: "operators.b.call and sinks.c.deliver would send",
		strict + " --input a=" + files.write("a.jsonl", "{\"n\":1}\noops"): "a.jsonl:2: the job ended",
		starter + " --port " + port:                                        "choose another --port",
		starter + " --web-port " + port:                                    address,
		starter + " --rate -1":                                             "expected 0 to 10000",
		"--rate 1":                                                         "needs a pipeline file",
	} {
		if status, _, errOut := weir(t, strings.Fields("playground "+line)...); status == exitFine ||
			!strings.Contains(errOut, want) {
			t.Errorf("%s: status %d, want %q\n%s", line, status, want, errOut)
		}
	}
	wantEmptyDir(t, temp)
}

func TestPlaygroundPrintsAllResultsOfAStoppedJob(t *testing.T) {
	t.Setenv(asCommand, "1")
	b := &topicBed{t: t}
	pipeline, broker, web := b.pipelineWithSource("topic: in, format: json"), ports.Free(t), ports.Free(t)
	succeed := func(line string) {
		if status, _, errOut := weir(t, strings.Fields(line+" --brokers "+broker)...); status != exitFine {
			t.Fatalf("%s: status %d\n%s", line, status, errOut)
		}
	}
	// While the first result is being printed, the job commits two more and ends.
	out := &slowTerminal{meanwhile: func() {
		for n := 2; n <= 3; n++ {
			succeed("produce in --input " + b.write("a.jsonl", fmt.Sprintf(`{"n":%d}`, n)))
			succeed(fmt.Sprint("tail out --follow --count ", n))
		}
		succeed("stop " + pipeline + " --address " + web)
	}}
	line := fmt.Sprintf("playground %s --input src=%s --port %s --web-port %s", pipeline, b.write("a.jsonl", `{"n":1}`),
		strings.TrimPrefix(broker, "127.0.0.1:"), strings.TrimPrefix(web, "127.0.0.1:"))
	var errOut strings.Builder
	status := Run(t.Context(), Program{}, strings.Fields(line), out, &errOut)
	if want := "out  -  {\"n\":1}\nout  -  {\"n\":2}\nout  -  {\"n\":3}\n"; status != exitFine || out.text != want {
		t.Errorf("status %d, printed:\n%s%s", status, out.text, &errOut)
	}
}

// slowTerminal calls meanwhile during its first write.
type slowTerminal struct {
	meanwhile func()
	once      sync.Once
	text      string
}

func (s *slowTerminal) Write(p []byte) (int, error) {
	s.once.Do(s.meanwhile)
	s.text += string(p)
	return len(p), nil
}

func TestPlaygroundLimitsItsMemory(t *testing.T) {
	t.Parallel()
	files := &topicBed{t: t}
	file := files.write("p.yaml", `{version: 1, job: j, sources: {a: {topic: a}, b: {topic: b}},
  sinks: {c: {from: a, topic: c}, d: {from: b, topic: d}}}`)
	_, printed := startPlayground(t, []string{"TMPDIR=" + t.TempDir(), "WEIR__KAFKA__BROKERS=" + forbiddenAddress(t)},
		file, "--partitions=4", "--rate=1", "--input=b="+files.write("b.txt", "12345678"))
	client, err := scan.Open(t.Context(), kafka.Options{
		Brokers: []string{printed(`broker +(\S+)\n`)}, ControlTimeout: kafkatest.Patience,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	settings, err := client.Cluster.TopicSettings(t.Context(), []string{"a", "c"}, "retention.bytes", "segment.bytes")
	want := map[string]string{"retention.bytes": strconv.Itoa(32<<20 + 40), "segment.bytes": strconv.Itoa(2 << 20)}
	if err != nil || !maps.Equal(settings["a"], want) || !maps.Equal(settings["c"], want) {
		t.Errorf("the topics have %v, want %v; error %v", settings, want, err)
	}

	printed(`c +blue `) // the key of the second record
	producers := map[int64]bool{}
	topic, err := client.Describe(t.Context(), "a")
	if err == nil {
		err = client.Each(t.Context(), topic, topic.Spans, func(r *scan.Record) error {
			producers[r.ProducerID] = true
			return nil
		})
	}
	if err != nil || len(producers) != 1 {
		t.Errorf("the generated records have %d producer IDs, want 1; error %v", len(producers), err)
	}
}
