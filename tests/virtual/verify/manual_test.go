package verify

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual/internal/tamper"
)

// documented is a job of the examples or of the cookbook.
type documented struct {
	// name is a directory of the examples, or a file of the cookbook.
	name string
	// inputs has, by topic, lines with a record or with the name of a file beside the example. A tab
	// follows a key.
	inputs map[string]string
}

var documentedJobs = []documented{
	{"enrichment", map[string]string{"orders": "orders.jsonl", "customers": "customers.tsv"}},
	{"metering", map[string]string{"api-calls": `calls.jsonl
{"id":"c9","account":"acme","at":"2026-03-01T11:00:00Z","price":"1"}`}},
	{"orders", map[string]string{"orders": "orders.jsonl"}},
	{"page-views", map[string]string{"page-views": "views.jsonl"}},
	{"plan-counts", map[string]string{"subscriptions": "subscriptions.tsv"}},
	{"sensors", map[string]string{"indoor-celsius": "indoor.tsv", "outdoor-fahrenheit": "outdoor.tsv"}},
	{"sessions", map[string]string{"clicks": "clicks.jsonl"}},
	{"top-pages", map[string]string{"page-views": "views.jsonl"}},
	{"unpaid-orders", map[string]string{
		"orders":   "orders.jsonl\n" + `{"id":"o9","at":"2026-03-01T11:00:00Z"}`,
		"payments": "payments.jsonl\n" + `{"order":"o9","at":"2026-03-01T11:00:01Z"}`,
	}},
	{"silent.sql", map[string]string{"pings": `{"device":"pump","at":"2026-01-31 09:00:00"}
{"device":"fan","at":"2026-01-31 09:01:00"}`}},
	{"recent.sql", map[string]string{"visits": `{"page":"home","at":"2026-01-31 09:01:00"}
{"page":"home","at":"2026-01-31 09:07:00"}`}},
	{"order-items.sql", map[string]string{
		"orders": "o7\t" + `{"id":"o7","customer":"ann"}`, "items": "a\t" + `{"id":"a","order_id":"o7","sku":"tea","n":2}`,
	}},
}

// text returns the name and the content of the job's file.
func (d documented) text(t *testing.T) (name, text string) {
	if !strings.HasSuffix(d.name, ".sql") {
		return "pipeline.yaml", read(t, "examples/"+d.name+"/pipeline.yaml")
	}
	_, text, _ = strings.Cut(read(t, "docs/sql/cookbook.md"), "```sql title=\""+d.name+"\"\n")
	text, _, _ = strings.Cut(text, "```")
	return d.name, text
}

func read(t *testing.T, path string) string {
	content, err := os.ReadFile(testrun.File(path))
	must(t, err)
	return string(content)
}

func (d documented) produce(j *job) {
	for topic, lines := range d.inputs {
		if first, rest, _ := strings.Cut(lines, "\n"); !strings.Contains(first, "{") {
			lines = read(j.t, "examples/"+d.name+"/"+first) + rest
		}
		lines = strings.ReplaceAll(lines, `"2026-`, `"2025-`) // virtual time begins early in 2026
		for line := range strings.SplitSeq(strings.TrimRight(lines, "\n"), "\n") {
			r := kafkatest.Record{Value: []byte(line)}
			if key, value, hasKey := strings.Cut(line, "\t"); hasKey {
				r.Key, r.Value = []byte(key), append([]byte(nil), value...)
			}
			j.kafka.Produce(topic, r)
		}
	}
}

func TestTheDocumentedJobsAreCheckedWithoutAFlag(t *testing.T) {
	for _, d := range documentedJobs {
		t.Run(d.name, func(t *testing.T) {
			if d.name != "metering" {
				testrun.Slow(t)
			}
			name, text := d.text(t)
			withJob(t, name, text, func(j *job) {
				d.produce(j)
				j.run()
				status, r := j.report()
				if status != right {
					j.t.Fatalf("got status %d with %+v", status, r.Outputs)
				}
				for _, o := range r.Outputs {
					j.plantAll(o.Name)
				}
			})
		})
	}
}

// plantAll requires that a missing, an altered and an extra record of a topic are found.
func (j *job) plantAll(topic string) {
	find := func(planted string, isFound func(verification.Output) bool) {
		status, r := j.report()
		o := r.Outputs[slices.IndexFunc(r.Outputs, func(o verification.Output) bool { return o.Name == topic })]
		if status != differs && status != inDoubt || !isFound(o) || len(o.Examples) == 0 {
			j.t.Errorf("with %s record: got status %d and %+v", planted, status, o)
		}
		j.t.Logf("%s with %s record: %s", topic, planted, o.Verdict)
	}

	j.tampered(topic, tamper.LoseLast, func() {
		find("a missing", func(o verification.Output) bool { return o.Missing > 0 && o.Missing == o.Differing() })
	})
	j.tampered(topic, tamper.AlterLast, func() {
		find("an altered", func(o verification.Output) bool {
			return o.Different == 1 && o.Differing() == 1 || o.Missing == 1 && o.Extra == 1 && o.Differing() == 2
		})
	})
	for partition := range int32(2) {
		j.kafka.Produce(topic, kafkatest.Record{Partition: partition, Key: []byte("planted"), Value: []byte(`{}`)})
	}
	find("an extra", func(o verification.Output) bool { return o.Extra > 0 && o.Extra == o.Differing() })
}
