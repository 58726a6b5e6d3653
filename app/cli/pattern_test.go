package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
)

// patternFiles writes a pipeline with patterns, its test and its inputs into the current directory.
func patternFiles(t *testing.T) {
	t.Helper()
	t.Setenv(asCommand, "1")
	dir := t.TempDir()
	for name, content := range map[string]string{
		"p.yaml": `version: 1
job: j
sources:
  orders: {topic_pattern: 'orders\..*', format: json, fields: {n: int}, on_error: dead_letter, dead_letter: dead}
  ticks: {topic_pattern: 'ticks.*', format: json, time: {from: at, unit: ms, disorder: 0s}}
  users: {topic_pattern: 'users-[0-9]+', format: json, table: true}
operators:
  placed: {from: orders, map: {n: n, at: topic}}
  plans: {from: users, key: plan, aggregate: {users: count()}}
sinks:
  placed: {from: placed, topic: placed}
  ticks: {from: ticks, topic: copies}
  plans: {from: plans, topic: plans}
`,
		"p_test.yaml": `pipeline: p.yaml
tests:
  - name: the topics are one table
    partitions: {ticks/ticks: 2}
    steps:
      - send: {users/users-1: [{key: ann, value: {plan: free}}]}
      - send: {users/users-2: [{key: ann, value: {plan: paid}}], orders/orders.eu: [{value: {n: 1}}]}
      - send: {ticks/ticks: [{value: {at: 1000}, partition: 1}]}
      - expect:
          ticks: [{value: {at: 1000}}]
          placed: [{value: {n: 1, at: orders.eu}}]
          plans: [{key: free, value: {users: 1}}, {key: free, value: null}, {key: paid, value: {users: 1}}]
`,
		"good.jsonl": `{"n":1}`, "bad.jsonl": `{"n":"one"}`, "empty.jsonl": "",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
}

func TestCommandsWithPatterns(t *testing.T) {
	patternFiles(t)
	e := kafkatest.Fake(t).Endpoint
	e.CreateExactTopic("orders.eu", 3)
	e.CreateExactTopic("ticks", 1)
	e.CreateExactTopic("users-1", 1)
	e.Produce("users-1", kafkatest.Record{Key: []byte("ann"), Value: []byte(`{"plan":"free"}`)})
	t.Setenv("WEIR__KAFKA__BROKERS", e.Brokers()[0])
	const inputs = "dev p.yaml -o json --input ticks/ticks=empty.jsonl --input orders/orders.eu=good.jsonl --input " +
		"orders/orders.us=bad.jsonl"
	for _, c := range []struct {
		command string
		status  int
		want    []string
	}{
		{
			inputs + " --input users/users-1=empty.jsonl", exitFine,
			[]string{"orders.eu", `"weir.topic":"orders.us"`, `"weir.source":"orders"`, "bad.jsonl:1"},
		},
		{inputs, exitUsage, []string{"users/TOPIC=PATH"}},
		{inputs + " --input users=good.jsonl", exitUsage, []string{"matches users-[0-9]+"}},
		{"test p_test.yaml --crash", exitFine, []string{"1 of 1"}},
		{"topics create p.yaml", exitFine, []string{"orders.eu input", "placed sink 3"}},
		{"plan p.yaml", exitFine, []string{"source orders/orders.eu: topic orders.eu"}},
		{"plan p.yaml --partitions orders.us=2,users-7=1,ticks=1", exitFine, []string{"source users/users-7"}},
		{"tail p.yaml users/users-1", exitFine, []string{`{"plan":"free"}`}},
		{"tail p.yaml users", exitUsage, []string{"users/TOPIC"}},
	} {
		status, out, errOut := weir(t, strings.Fields(c.command)...)
		for _, want := range c.want {
			if status != c.status || !strings.Contains(strings.Join(strings.Fields(out+errOut), " "), want) {
				t.Errorf("weir %s: status %d, want %d and %s\n%s%s", c.command, status, c.status, want, out, errOut)
			}
		}
	}
}
