package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
)

func (b *topicBed) pipelineWithSource(keys string) string {
	return b.write("p.yaml",
		"{version: 1, job: j, sources: {src: {"+keys+"}}, sinks: {out: {from: src, topic: out, format: json}}}")
}

func TestProducePartitionsByTheEncodedKey(t *testing.T) {
	b := newTopicBed(t)
	b.CreateExactTopic("in", 7)
	var rows, envelopes string
	for n := range 20 {
		rows += fmt.Sprintf("%d\t%[1]d\n", n)
		envelopes += fmt.Sprintf(`{"key":%d,"value":%[1]d,"partition":9}`+"\n", n)
	}
	produce := "produce " + b.pipelineWithSource("topic_pattern: 'i.', format: int64, key_format: int64")
	b.want(produce+" src/in --input "+b.write("a.tsv", rows), exitFine, "wrote 20 records to in\n")
	b.want(produce+" in --repartition --records "+b.write("a.jsonl", envelopes), exitFine, "wrote 20 records to in\n")
	records := b.ReadCommitted("in")
	if len(records) != 40 {
		t.Fatalf("the topic has %d records, want 40", len(records))
	}
	for _, r := range records {
		if want := int32(record.Hash(r.Key) % 7); r.Partition != want || len(r.Key) != 8 || string(r.Value) != string(r.Key) {
			t.Errorf("key %x, value %x: partition %d, want %d", r.Key, r.Value, r.Partition, want)
		}
	}
}

func TestProduceReadsWhatTailPrints(t *testing.T) {
	b := newTopicBed(t)
	b.CreateExactTopic("in", 3)
	const lines = `{"topic":"in","partition":1,"offset":0,"timestamp":"2100-01-31T00:00:00.000Z","key":"k","value":{"a":1},"headers":{"h":"v"}}
{"topic":"in","partition":1,"offset":1,"timestamp":"2100-01-31T00:00:01.000Z","key_base64":"/wA=","value":null}
`
	b.want("produce in --records "+b.write("r.jsonl", lines), exitFine, "wrote 2 records to in\n")
	b.want("tail in -o json", exitFine, lines)
}

func TestProduceWritesNothingOfABadInput(t *testing.T) {
	b := newTopicBed(t)
	b.CreateExactTopic("in", 1, "max.message.bytes=1000")
	produce := "produce " + b.pipelineWithSource("topic: in, format: json, table: true")
	for second, want := range map[string]string{
		`{"key":"k","value":"{oops"}`:                               "the value does not fit format json",
		`{"key":"k","value":1,"partition":1}`:                       "topic in has no partition 1",
		`{"value":1}`:                                               "the record has no key",
		`{"key":"k","value":["` + strings.Repeat("x", 1000) + `"]}`: "the record needs 1107 bytes",
	} {
		file := b.write("r.jsonl", `{"key":"k","value":{}}`+"\n"+second)
		if out := b.want(produce+" src --records "+file, exitUsage, "r.jsonl:2: "+want); out != "wrote 0 records to in\n" {
			t.Errorf("%s: printed %q", want, out)
		}
	}
	b.want(produce+" out", exitUsage, "out is not a source")
	b.want("produce in --input a --input b", exitUsage, "several inputs")
	b.want("produce absent", exitFailed, "weir topics create")
	if records := b.ReadAll("in"); len(records) > 0 {
		t.Errorf("the topic has %d records", len(records))
	}
}

func TestProduceRegistersOnlyOnRequest(t *testing.T) {
	b := newTopicBed(t)
	b.CreateExactTopic("in", 1)
	schema := b.write("a.avsc", `{"type":"record","name":"A","fields":[{"name":"n","type":"long"}]}`)
	flags := " --schema-registry " + b.registry.URL() + " --input " + b.write("a.jsonl", `{"n":3}`)
	produce := "produce " + b.pipelineWithSource("topic: in, format: avro, schema: {file: "+schema+"}") + " src" + flags
	b.want(produce, exitUsage, "is not registered in subject in-value; --register")
	for _, line := range []string{produce + " --register", produce, "produce in" + flags} {
		b.want(line, exitFine, "wrote 1 record to in\n")
	}
	var values string
	for _, r := range b.ReadCommitted("in") {
		values += string(r.Value)
	}
	if want := strings.Repeat("\x00\x00\x00\x00\x01\x06", 3); values != want {
		t.Errorf("the values are %q, want %q", values, want)
	}
}

// Version 2 of the subject has a rule to encrypt, and version 1 has none.
func TestProduceWritesClearTextOnlyIfAllowed(t *testing.T) {
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const entry = `{"id":%d,"version":%[1]d,"schema":"\"long\"","ruleSet":{"domainRules":[%s]}}`
		switch {
		case strings.HasSuffix(r.URL.Path, "/versions"):
			fmt.Fprint(w, "[1,2]")
		case strings.HasSuffix(r.URL.Path, "/1"):
			fmt.Fprintf(w, entry, 1, "")
		default:
			fmt.Fprintf(w, entry, 2, `{"name":"hide","type":"ENCRYPT"}`)
		}
	}))
	defer registry.Close()
	b := newTopicBed(t)
	b.CreateExactTopic("in", 1)
	file := b.write("p.yaml", "{version: 1, job: j, schema_registry: {url: '"+registry.URL+"'}, "+
		"sources: {src: {topic: in, format: avro}}, sinks: {out: {from: src, topic: out, format: json}}}")

	produce := "produce " + file + " src --input " + b.write("a.jsonl", "3\n")
	b.want(produce, exitUsage, "would write clear text; if the values are already encrypted or need not be, "+
		"add --ignore-encryption")
	b.want(produce+" --ignore-encryption", exitFine, "wrote 1 record to in\n")
	if records := b.ReadCommitted("in"); len(records) != 1 || string(records[0].Value) != "\x00\x00\x00\x00\x02\x06" {
		t.Errorf("the topic has %v, want one record of version 2", records)
	}
}

func TestProduceCountsTheRecordsBeforeAFailure(t *testing.T) {
	fake := kafkatest.Fake(t, kfake.NumBrokers(1))
	b := &topicBed{Endpoint: fake.Endpoint, t: t}
	b.CreateExactTopic("in", 1)
	fake.ControlKey(int16(kmsg.Produce), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		request := r.(*kmsg.ProduceRequest)
		topic := request.Topics[0]
		if !strings.Contains(string(topic.Partitions[0].Records), "refused") {
			return nil, nil, false
		}
		return &kmsg.ProduceResponse{Version: request.Version, Topics: []kmsg.ProduceResponseTopic{{
			Topic: topic.Topic, TopicID: topic.TopicID,
			Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}},
		}}}, nil, true
	})
	file := b.write("a.txt", strings.Repeat("fine\n", 5000)+strings.Repeat("refused\n", 5000)+"fine\n")
	out := b.want("produce in --input "+file, exitFailed, "from "+file+":5001 to "+file+":10000 may or may not")
	if n := len(b.ReadAll("in")); out != "wrote 5000 of 10001 records to in\n" || n != 5000 {
		t.Errorf("printed %q, and the topic has %d records", out, n)
	}
}
