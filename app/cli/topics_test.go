package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/app/provision"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/tests/kafkatest"
)

const provisioned = `version: 1
job: provisioned
sources:
  orders:
    {topic: orders, format: json, time: {disorder: 1s}, on_error: dead_letter, dead_letter: dead, on_late: dead_letter, late_topic: late}
  plans: {topic: plans, format: json, table: true}
operators:
  paid: {from: plans, filter: price > 0}
sinks:
  copies: {from: orders, topic: copies}
  paid: {from: paid, topic: paid}
  mixed_rows: {from: paid, topic: mixed}
  mixed_events: {from: orders, topic: mixed}
`

// createTopics runs weir topics create on the pipeline above, and returns a line for each topic.
func createTopics(t *testing.T, e *kafkatest.Endpoint, flags ...string) (status int, topics, errOut string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "p.yaml")
	if err := os.WriteFile(file, []byte(provisioned), 0o600); err != nil {
		t.Fatal(err)
	}
	status, out, errOut := weir(t,
		append([]string{"topics", "create", file, "--brokers", e.Brokers()[0], "-o", "json"}, flags...)...)
	var report struct{ Topics []provision.Topic }
	if err := json.Unmarshal([]byte(out), &report); err != nil && out != "" {
		t.Fatalf("%v: %s", err, out)
	}
	for _, r := range report.Topics {
		topics += fmt.Sprintln(r.Name, r.Role, r.State, r.Partitions, r.Config)
	}
	return status, topics, errOut
}

func TestTopicsCreate(t *testing.T) {
	e := kafkatest.Fake(t).Endpoint
	e.CreateExactTopic("orders", 6)
	e.CreateExactTopic("copies", 2)
	const want = `orders input exists 6 map[]
plans input STATE 6 map[cleanup.policy:compact retention.ms:5000]
dead dead_letter STATE 6 map[retention.ms:5000]
late late STATE 6 map[retention.ms:5000]
copies sink exists 2 map[]
paid sink STATE 6 map[cleanup.policy:compact min.compaction.lag.ms:259200000 retention.ms:5000]
mixed sink STATE 6 map[retention.ms:5000]
`
	const own = "provisioned-weir-checkpoints checkpoints STATE 8 .*\nprovisioned-weir-ledger ledger STATE 1 .*\n"
	for _, run := range [][2]string{{"--dry-run", "missing"}, {"--dry-run=false", "created"}} {
		status, got, errOut := createTopics(t, e, "--config", "retention.ms=5000", run[0])
		wanted := regexp.MustCompile(strings.ReplaceAll("^"+regexp.QuoteMeta(want)+own+"$", "STATE", run[1]))
		if status != exitFine || !wanted.MatchString(got) {
			t.Fatalf("%s: status %d\n%s%s", run[0], status, got, errOut)
		}
	}
	status, got, errOut := createTopics(t, e, "--partitions", "9", "--config", "cleanup.policy=delete")
	if status != exitFine || strings.Count(got, "exists 6") != 6 {
		t.Errorf("the second run: status %d\n%s%s", status, got, errOut)
	}
	cluster, err := kafka.Open(t.Context(), kafka.Options{Brokers: e.Brokers()})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	s, err := cluster.TopicSettings(t.Context(), []string{"paid", "copies"}, "cleanup.policy", "retention.ms")
	if err != nil || s["paid"]["cleanup.policy"] != "compact" || s["paid"]["retention.ms"] != "5000" ||
		s["copies"]["retention.ms"] == "5000" {
		t.Errorf("the brokers have %v, %v", s, err)
	}
}

func TestTopicsCreateGivesTheLedgerTheChosenReplication(t *testing.T) {
	e := kafkatest.Fake(t).Endpoint
	status, got, errOut := createTopics(t, e, "--partitions", "4", "--replication-factor", "2",
		"--config", "min.insync.replicas=2", "--config", "cleanup.policy=delete")
	_, ledger, _ := strings.Cut(got, "provisioned-weir-ledger ledger created 1 ")
	if status != exitFine || !strings.Contains(ledger, "cleanup.policy:compact") ||
		!strings.Contains(ledger, "min.insync.replicas:2") {
		t.Fatalf("status %d\n%s%s", status, got, errOut)
	}

	cluster, err := kafka.Open(t.Context(), kafka.Options{Brokers: e.Brokers()})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	topic, err := cluster.Topic(t.Context(), "provisioned-weir-ledger")
	if err != nil || len(topic.Partitions[0].Replicas) != 2 {
		t.Errorf("the brokers have %+v, %v", topic, err)
	}
}

func TestTopicsCreateFollowsTheKeyGroupRule(t *testing.T) {
	e := kafkatest.Fake(t).Endpoint
	e.CreateExactTopic("orders", 191)
	e.CreateExactTopic("copies", 193)
	if status, got, errOut := createTopics(t, e, "--partitions", "191"); status != exitFailed || got != "" ||
		!strings.Contains(errOut, "no common multiple") {
		t.Errorf("with 191 partitions: status %d\n%s%s", status, got, errOut)
	}
	if _, got, errOut := createTopics(t, e, "--dry-run"); strings.Count(got, "missing 193") != 5 {
		t.Errorf("by default:\n%s%s", got, errOut)
	}
}

func TestTopicsCreateOnEmptyBrokers(t *testing.T) {
	e := kafkatest.Fake(t, kfake.DefaultNumPartitions(5)).Endpoint
	for flag, want := range map[string]string{
		"--partitions=0": "at least 1", "--replication-factor=-1": "at least 1", "--config=compact": "KEY=VALUE",
	} {
		if status, _, errOut := createTopics(t, e, flag); status != exitUsage || !strings.Contains(errOut, want) {
			t.Errorf("%s: status %d, %s", flag, status, errOut)
		}
	}
	status, got, errOut := createTopics(t, e, "--replication-factor", "4")
	if status != exitFailed || strings.Count(got, "failed") != 9 ||
		!strings.Contains(errOut, "INVALID_REPLICATION_FACTOR") {
		t.Errorf("with more replicas than brokers: status %d\n%s%s", status, got, errOut)
	}
	if _, got, errOut := createTopics(t, e); strings.Count(got, "created 5") != 7 {
		t.Errorf("by default:\n%s%s", got, errOut)
	}
}

func TestAMissingTopicNamesTheCommand(t *testing.T) {
	t.Setenv("KAFKA", kafkatest.Fake(t).Brokers()[0])
	file := starterFile(t)
	t.Setenv("WEIR__CHECKPOINT__STORE", "file://"+t.TempDir())
	t.Setenv("WEIR__STATE__DIR", t.TempDir())
	t.Setenv("WEIR__HTTP__LISTEN", "127.0.0.1:0")
	t.Setenv("WEIR__KAFKA__START_TIMEOUT", "2s")
	if status, _, errOut := weir(t, "run", file); status == exitFine || !strings.Contains(errOut, "weir topics create") {
		t.Errorf("status %d, %s", status, errOut)
	}
}

func TestTopicsCreateCompactsATableWithAPrimaryKey(t *testing.T) {
	const stream = " (k STRING, n INT) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = "
	const upserts = " (k STRING PRIMARY KEY, n INT) WITH ('connector' = 'upsert-kafka', " +
		"'key.format' = 'json', 'value.format' = 'json', 'topic' = "
	const script = `SET 'pipeline.name' = 'upserts';
CREATE TABLE events` + stream + `'events');
CREATE TABLE latest` + upserts + `'latest');
INSERT INTO latest SELECT * FROM events;
INSERT INTO latest SELECT k, -n FROM events WHERE n < 0;

CREATE TABLE keyed` + stream + `'keyed', 'key.format' = 'json', 'key.fields' = 'k');
INSERT INTO keyed SELECT * FROM events;

CREATE TABLE mixed_rows` + upserts + `'mixed');
CREATE TABLE mixed_events` + stream + `'mixed');
INSERT INTO mixed_rows SELECT * FROM events;
INSERT INTO mixed_events SELECT * FROM events;

CREATE TABLE reread_rows` + upserts + `'reread');
CREATE TABLE reread_events` + stream + `'reread');
INSERT INTO reread_rows SELECT * FROM events;
INSERT INTO keyed SELECT * FROM reread_events;

CREATE TABLE posted` + upserts + `'posted', 'weir.deliver.url' = 'http://127.0.0.1:1');
INSERT INTO posted SELECT * FROM events;`

	file := filepath.Join(t.TempDir(), "job.sql")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	broker := kafkatest.Fake(t).Endpoint.Brokers()[0]
	status, out, errOut := weir(t, "topics", "create", file, "--brokers", broker, "--dry-run", "-o", "json")
	var report struct{ Topics []provision.Topic }
	if err := json.Unmarshal([]byte(out), &report); err != nil || status != exitFine {
		t.Fatalf("status %d and %v\n%s%s", status, err, out, errOut)
	}

	policies := map[string]string{}
	for _, topic := range report.Topics {
		policies[topic.Name] = topic.Config["cleanup.policy"]
	}
	if got := fmt.Sprint(policies); got != "map[events: keyed: latest:compact mixed: posted: reread: "+
		"upserts-weir-checkpoints:compact upserts-weir-ledger:compact]" {
		t.Errorf("the cleanup policies are %s", got)
	}
}
