package cli

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
)

// topicBed is a broker and a schema registry.
type topicBed struct {
	*kafkatest.Endpoint
	t        *testing.T
	registry *embedded.Registry
}

func newTopicBed(t *testing.T) *topicBed {
	t.Helper()
	r, err := embedded.StartRegistry()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return &topicBed{kafkatest.Fake(t).Endpoint, t, r}
}

// framed registers a schema and returns a payload with its ID.
func (b *topicBed) framed(subject, kind, schema, payload string) []byte {
	b.t.Helper()
	c, err := registry.New(registry.Options{URLs: []string{b.registry.URL()}})
	if err != nil {
		b.t.Fatal(err)
	}
	defer c.Close()
	entry, err := c.Register(b.t.Context(), subject, registry.Schema{Type: kind, Text: schema})
	if err != nil {
		b.t.Fatal(err)
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(entry.ID)), payload...)
}

// want runs a command with the broker, checks its status and that it prints a text, and returns its
// standard output. After success, the text is the whole standard output unless it is "...".
func (b *topicBed) want(line string, status int, text string) string {
	b.t.Helper()
	got, out, errOut := weir(b.t, append(strings.Fields(line), "--brokers", b.Brokers()[0])...)
	if got != status || status == exitFine && text != "..." && out != text ||
		status != exitFine && !strings.Contains(errOut, text) {
		b.t.Errorf("%s: status %d, want %d and %q\n%s%s", line, got, status, text, out, errOut)
	}
	return out
}

func (b *topicBed) write(name, text string) string {
	b.t.Helper()
	file := filepath.Join(b.t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		b.t.Fatal(err)
	}
	return file
}

// at returns a record whose timestamp is a second in the year 2100.
func at(partition int32, second int, value string) kafkatest.Record {
	return kafkatest.Record{
		Partition: partition, Value: []byte(value), Time: time.Date(2100, 1, 1, 0, 0, second, 0, time.UTC),
	}
}

func TestTailSelectsRecords(t *testing.T) {
	t.Parallel()
	b := newTopicBed(t)
	b.CreateExactTopic("t", 3)
	b.Produce("t", at(0, 1, "a"), at(1, 2, "b"), at(0, 3, "c"), at(1, 4, "d"))
	txn := b.Transactional("x")
	for range 4 {
		txn.Begin().Write("t", at(1, 5, "aborted")).Abort()
	}
	txn.Begin().Write("t", at(0, 6, "open"))
	b.want("tail t", exitFine, "a\nb\nc\nd\n")
	b.want("tail t -n 3", exitFine, "b\nc\nd\n")
	b.want("tail t -n 0", exitFine, "")
	b.want("tail t -n 1 -p 1 --offsets", exitFine, "1/1\t2100-01-01T00:00:04.000Z\td\n")
	b.want("tail t --from earliest -p 0", exitFine, "a\nc\n")
	b.want("tail t --from 2100-01-01T00:00:03Z", exitFine, "c\nd\n")
	b.want("tail t --from 2101-01-01T00:00:00Z", exitFine, "")
	b.want("tail t --from 1h", exitFine, "a\nb\nc\nd\n")
	b.want("tail t --from soon", exitUsage, "is not a start")
	b.want("tail t -p 3", exitUsage, "expected 0 to 2")
	b.want("tail absent", exitFailed, "topic absent does not exist")

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, w := io.Pipe()
	status := make(chan int, 1)
	go func() {
		status <- Run(ctx, Program{}, []string{"tail", "t", "-fn1", "--brokers", b.Brokers()[0]}, w, io.Discard)
		_ = w.Close()
	}()
	lines := bufio.NewScanner(r)
	lines.Scan()
	first := lines.Text()
	txn.Commit()
	lines.Scan()
	cancel()
	if first != "d" || lines.Text() != "open" || <-status != exitFine {
		t.Errorf("followed %q and %q", first, lines.Text())
	}
}

const orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"timestamp",` +
	`"type":"string"}]}`

func TestTailDecodesSchemas(t *testing.T) {
	t.Parallel()
	b := newTopicBed(t)
	b.CreateExactTopic("t", 1)
	avro := b.framed("t-value", registry.Avro, orderSchema, "\x0e\x02\x1b")
	b.Produce("t",
		kafkatest.Record{Key: b.framed("t-key", registry.Avro, `"string"`, "\x02k"), Value: avro},
		kafkatest.Record{
			Value: b.framed("p", registry.Protobuf, `syntax = "proto3"; message M { int32 n = 1; }`, "\x00\x08\x05"),
		},
		kafkatest.Record{Value: b.framed("j", "JSON", `{"type":"object"}`, `{"a": 1}`)},
		kafkatest.Record{Key: []byte("\x1b[2J"), Value: avro[:6]})
	with := " --schema-registry " + b.registry.URL()
	b.want("tail t --keys"+with, exitFine, `"k"	{"id":7,"timestamp":"\u001b"}
null	{"n":5}
null	{"a":1}
\x1b[2J	\x00\x00\x00\x00\x01\x0e
`)
	if _, _, errOut := weir(t, "tail", "t", "--brokers", b.Brokers()[0]); !strings.Contains(errOut,
		"give --schema-registry") {
		t.Errorf("without a registry: %s", errOut)
	}
	b.registry.SetAvailable(false)
	b.want("tail t"+with, exitFailed, b.registry.URL())
}

func TestTailByName(t *testing.T) {
	t.Parallel()
	b := newTopicBed(t)
	for topic, value := range map[string]string{
		"bare": "\x0e\x02x", "counts": "\x00\x00\x00\x00\x00\x00\x01\x00", "other": "{ }",
	} {
		b.CreateExactTopic(topic, 1)
		b.Produce(topic, kafkatest.Record{Value: []byte(value)})
	}
	file := b.write("p.yaml",
		fmt.Sprintf(`{version: 1, job: j, sources: {in: {topic: bare, format: avro, schema: {file: %q}}},
  operators: {n: {from: in, map: {id: id}}}, sinks: {out: {from: n, topic: counts, format: int64}}}`,
			b.write("order.avsc", orderSchema)))
	b.want("tail "+file+" in", exitFine, `{"id":7,"timestamp":"x"}`+"\n")
	b.want("tail "+file+" out", exitFine, "256\n")
	b.want("tail "+file+" counts", exitFine, "256\n")
	b.want("tail "+file+" other", exitFine, "{}\n")
	b.want("tail "+file+" typo", exitUsage, "expected one of in, out")
}

func TestDevReadsTheOutputOfTail(t *testing.T) {
	t.Setenv(asCommand, "1")
	b := newTopicBed(t)
	b.CreateExactTopic("t", 1)
	header := func(name, value string) record.Header { return record.Header{Key: []byte(name), Value: []byte(value)} }
	records := []kafkatest.Record{
		at(0, 1, `{"a":1.50}`), at(0, 2, `"quoted"`), at(0, 3, "\u009b\n"), at(0, 4, "\xff"), at(0, 5, "null"),
	}
	records[0].Headers = []record.Header{header("h", "one"), header("i", ""), header("i", "again")}
	records[1].Key, records[1].Headers = []byte("\xfe"), []record.Header{header("h", "\xff")}
	b.Produce("t", records...)
	out := b.want("tail t -o json", exitFine, "...")
	if strings.Contains(out, "\u009b") {
		t.Errorf("a control character in %q", out)
	}
	file := b.write("p.yaml", `version: 1
job: j
sources: {in: {topic: t}}
operators: {all: {from: in, map: 'toBase64(key ?? "") + " " + toBase64(value) + " " + toBase64(headers.h) + " " + string(timestamp % 10000)'}}
sinks: {out: {from: all, topic: out, format: string}}`)
	status, out, errOut := weir(t, "dev", file, "--records", "in="+b.write("r.jsonl", out))
	for _, want := range []string{
		" eyJhIjoxLjUwfQ== b25l 1000", "/g== InF1b3RlZCI= /w== 2000", " wpsK  3000", " /w==  4000", " bnVsbA==  5000",
	} {
		if status != exitFine || !strings.Contains(out, want) {
			t.Errorf("status %d, want %q in\n%s%s", status, want, out, errOut)
		}
	}
}

func TestTailEndsAtCount(t *testing.T) {
	b := newTopicBed(t)
	b.CreateExactTopic("in", 1)
	for _, value := range []string{"a", "b", "c"} {
		b.Produce("in", kafkatest.Record{Value: []byte(value)})
	}
	b.want("tail in --from earliest --follow --count 2", exitFine, "a\nb\n")
	b.want("tail in --count 4", exitFine, "a\nb\nc\n")
	b.want("tail in --count 0", exitUsage, "at least 1")

	b.Produce("in", slices.Repeat([]kafkatest.Record{{Value: []byte("d")}}, 10)...)
	b.want("tail in --count 12", exitFine, "b\nc\n"+strings.Repeat("d\n", 10))
	b.want("tail in --last 11 --count 1", exitFine, "c\n")
	b.want("tail in --count 10001", exitUsage, "needs a start")

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	args := strings.Fields("tail in --follow --count 14 --brokers " + b.Brokers()[0])
	if status := Run(interrupted, Program{}, args, io.Discard, io.Discard); status != exitFailed {
		t.Errorf("status %d after an interrupt, want %d", status, exitFailed)
	}
}
