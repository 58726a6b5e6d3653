//go:build integration

package oracle

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// streamsJars returns the directory of the jars of Kafka Streams, which Maven fetches once.
func streamsJars(t *testing.T) string {
	t.Helper()
	const pom = "testdata/streams/pom.xml"
	dir, err := filepath.Abs(filepath.Join(cmp.Or(os.Getenv("WEIR_CACHE"), "../../../.cache"), "streams-4.4.0"))
	must(t, err)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	if out, err := exec.Command("mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies",
		"-DoutputDirectory="+dir+".part").CombinedOutput(); err != nil {
		t.Fatalf("Maven could not fetch Kafka Streams: %v\n%s", err, out)
	}
	must(t, os.Rename(dir+".part", dir))
	return dir
}

// streams is a JVM that runs cases in the TopologyTestDriver; see Agreement.java.
type streams struct {
	in  io.Writer
	out *bufio.Scanner
}

func startStreams(t *testing.T) *streams {
	t.Helper()
	cmd := exec.Command("java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", streamsJars(t)+"/*",
		"testdata/streams/Agreement.java", t.TempDir())
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := cmp.Or(in.Close(), cmd.Wait()); err != nil {
			t.Errorf("Kafka Streams: %v\n%s", err, &stderr)
		}
	})
	return &streams{in, bufio.NewScanner(out)}
}

// run returns the results of a case, in which each record has its field v as its value.
func (s *streams) run(t *testing.T, spec string, events []event) rows {
	t.Helper()
	var text strings.Builder
	for _, e := range events {
		fmt.Fprintln(&text, e.source, e.key, e.time, cmp.Or(e.fields["v"], any("null")))
	}
	_, err := io.WriteString(s.in, spec+"\n"+text.String()+"end\n")
	must(t, err)
	results := rows{}
	for s.out.Scan() {
		key, value, _ := strings.Cut(s.out.Text(), " ")
		switch {
		case key == "end":
			return results
		case value == "null":
			results.add(key, nil)
		default:
			results.add(key, value)
		}
	}
	t.Fatal("Kafka Streams has ended")
	return nil
}

func TestAgreementWithKafkaStreams(t *testing.T) {
	s, compared := startStreams(t), map[string]int{}
	agree := func(t *testing.T, kind string, got, want rows) {
		t.Helper()
		expect(t, "Weir against Kafka Streams", got, want)
		for _, values := range want {
			compared[kind] += len(values)
		}
	}
	// Kafka Streams has no windows before 1970, and one stream time for all its input.
	t.Run("windows", func(t *testing.T) {
		forSeeds(t, 30, func(t *testing.T, random *rand.Rand) {
			size, grace := 1+random.Int64N(60), random.Int64N(30)
			every := []int64{size, 1 + random.Int64N(size)}[random.IntN(2)]
			events := generate(random, stream{source: "a", partitions: 1, count: 100, start: 1000, step: 8,
				disorder: grace, keys: 3,
				fields: func(random *rand.Rand, value map[string]any) { value["v"] = random.IntN(100) }})
			job := runWithFaults(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, format: json, time: {from: t, disorder: %dms, idle: never}, on_late: drop}
operators:
  totals: {from: a, key: key, window: {size: %dms, every: %dms}, aggregate: {n: count(), total: sum(v)}}
  text: {from: totals, key: 'key + "@" + string(window_start) + "-" + string(window_end)', map: 'string(n) + "/" + string(total)'}
sinks:
  out: {from: text, topic: out, format: json}
`, grace, size, every), nil, events)
			agree(t, "windows", output(t, job, "out"), s.run(t, fmt.Sprint("window ", size, every, grace), events).last())
		})
	})
	// No record is late here, because the two systems define that differently for joins.
	t.Run("interval", func(t *testing.T) {
		forSeeds(t, 20, func(t *testing.T, random *rand.Rand) {
			before, after := random.Int64N(20), random.Int64N(20)
			input := stream{source: "a", partitions: 2, count: 80, start: 1000, step: 8, disorder: 10, keys: 3,
				fields: func(_ *rand.Rand, value map[string]any) { value["v"] = value["id"] }}
			events := generate(random, input)
			input.source, input.partitions = "b", 3
			events = append(events, generate(random, input)...)
			job := runWithFaults(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 1s, idle: never}, on_late: fail}
  b: {topic: b, format: json, time: {from: t, disorder: 1s, idle: never}, on_late: fail}
operators:
  pairs: {from: a, key: k, join: {with: b, key: k, between: [-%dms, %dms]}}
  text: {from: pairs, map: 'left.v + "+" + right.v'}
sinks:
  out: {from: text, topic: out, format: json}
`, before, after), nil, events)
			agree(t, "interval", output(t, job, "out").sorted(),
				s.run(t, fmt.Sprint("interval ", before, after), interleave(random, events)).sorted())
		})
	})
	t.Run("foreign", func(t *testing.T) {
		forSeeds(t, 10, func(t *testing.T, random *rand.Rand) {
			events := generate(random, stream{source: "a", partitions: 2, count: 100, start: 1000, step: 8,
				keys: 20, table: true,
				fields: func(random *rand.Rand, value map[string]any) { value["v"] = fmt.Sprint("k", random.IntN(6)) }})
			events = append(events, generate(random, stream{source: "b", partitions: 3, count: 30, start: 1000, step: 8,
				keys: 6, table: true,
				fields: func(_ *rand.Rand, value map[string]any) { value["v"] = value["id"] }})...)
			job := runWithFaults(t, random, `
sources:
  a: {topic: a, format: json, table: true}
  b: {topic: b, format: json, table: true}
operators:
  pairs: {from: a, key: v, join: {with: b}}
  text: {from: pairs, map: 'left.v + "+" + right.v'}
sinks:
  out: {from: text, topic: out, format: json}
`, nil, events)
			agree(t, "foreign", output(t, job, "out").last(), s.run(t, "foreign", interleave(random, events)).last())
		})
	})
	t.Logf("rows compared: %v", compared)
	if len(compared) < 3 {
		t.Error("a kind of case had no results")
	}
}
