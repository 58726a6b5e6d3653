package stored

import (
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

func TestDropStateTakesTheNameOfAView(t *testing.T) {
	const script = `SET 'pipeline.name' = 'job';
CREATE TABLE orders (shop STRING, amount INT) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json',
  'properties.bootstrap.servers' = '127.0.0.1:1');
CREATE TABLE shops (shop STRING PRIMARY KEY NOT ENFORCED, n INT) WITH ('connector' = 'upsert-kafka', 'topic' = 'shops',
  'key.format' = 'json', 'value.format' = 'json', 'properties.bootstrap.servers' = '127.0.0.1:1');
CREATE VIEW totals AS SELECT shop, SUM(amount) AS n FROM orders GROUP BY shop;
INSERT INTO shops SELECT * FROM totals;`
	load := func(text string) *settings.Settings {
		c, err := config.Parse("job.sql", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return &settings.Settings{Graph: c.Graph, Logger: slog.New(slog.DiscardHandler)}
	}
	from := Checkpoint{&checkpoint.Manifest{
		Plan:   load(script).Graph.Blueprint().Text(),
		States: []record.StateHandle{{Operator: "totals-group", KeyGroups: []record.KeyGroup{0}, Blobs: []record.Blob{{}}}},
	}}

	for name, allowed := range map[string]bool{"totals": true, "totals-group": true, "shops": false, "orders": false} {
		s := load(strings.Replace(script, "SUM", "MAX", 1))
		s.Restore.DropState = forEdit(s, from, name)
		list, err := Transitions(s, from)
		if err != nil {
			t.Fatal(err)
		}

		loss, refused := errors.AsType[*failure.StateLossError](CheckLoss(s, from, list))
		if refused == allowed {
			t.Errorf("--drop-state=%s: refused is %v", name, refused)
		}
		if refused && (loss.Option() != "--drop-state=totals@"+EditOf(s, from) ||
			!strings.Contains(loss.Error(), "column n in the GROUP BY of totals")) {
			t.Errorf("the option is %s, and the error is: %v", loss.Option(), loss)
		}
	}
}

const flagTables = `SET 'pipeline.name' = 'job';
CREATE TABLE orders (shop INT, amount INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json', 'properties.bootstrap.servers' = '127.0.0.1:1');
CREATE TABLE shops (shop INT PRIMARY KEY NOT ENFORCED, n BIGINT) WITH ('connector' = 'upsert-kafka', 'topic' = 'shops',
  'key.format' = 'json', 'value.format' = 'json', 'properties.bootstrap.servers' = '127.0.0.1:1');
CREATE TABLE others WITH ('topic' = 'others') LIKE shops;
`

func graphOfScript(t *testing.T, script string) *topology.Graph {
	c, err := config.Parse("job.sql", []byte(script), nil)
	if err != nil {
		t.Fatal(err)
	}
	return c.Graph
}

// fullState is a checkpoint in which each step has entries.
type fullState struct{ Checkpoint }

func (fullState) Holds(string) bool { return true }

// wantDrops checks which values of --drop-state let a script start from a stored plan.
func wantDrops(t *testing.T, plan, script string, allowed map[string]bool) {
	t.Helper()
	from := fullState{Checkpoint{&checkpoint.Manifest{Plan: plan}}}
	s := &settings.Settings{Graph: graphOfScript(t, script), Logger: slog.New(slog.DiscardHandler)}
	for names, want := range allowed {
		s.Restore.DropState = forEdit(s, from, strings.Split(names, ",")...)
		list, err := Transitions(s, from)
		if err != nil {
			t.Fatal(err)
		}
		if err := CheckLoss(s, from, list); (err == nil) != want {
			t.Errorf("--drop-state=%s: got %v", names, err)
		}
	}
}

// The golden plan has the members views and kafka_times.
func TestARemovedStepBelongsToItsStoredView(t *testing.T) {
	const golden = "testdata/views-1.json"
	kept := strings.Replace(flagTables, ", WATERMARK FOR ts AS ts", ", pt AS PROCTIME()", 1) +
		"CREATE VIEW a AS SELECT shop, amount FROM orders QUALIFY " +
		"ROW_NUMBER() OVER (PARTITION BY shop ORDER BY pt DESC) = 1; INSERT INTO shops SELECT * FROM a;"
	removed := "CREATE VIEW `a-b` AS SELECT amount, COUNT(*) FROM orders GROUP BY amount;" +
		"INSERT INTO others SELECT * FROM `a-b`;"
	current := graphOfScript(t, "SET 'weir.order' = 'time';"+kept+removed).Blueprint().Text()

	stored, err := os.ReadFile(golden)
	if err != nil && os.Getenv("WEIR_WRITE_STATE") != "" {
		stored = []byte(current + "\n")
		err = os.WriteFile(golden, stored, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, plan := range []string{current, string(stored)} {
		wantDrops(t, plan, kept, map[string]bool{"a": false, "a-b": true})
	}
	wantDrops(t, withoutMember(t, stored, "views"), kept, map[string]bool{"a": false, "a-b": false})
	wantDrops(t, withoutMember(t, stored, "kafka_times"), kept, map[string]bool{"a-b": false})
}

// A released plan has no typed steps, and does not sort before a pattern or before its target.
func TestAReleasedPatternContinuesBetweenNewQueues(t *testing.T) {
	script := strings.Replace(flagTables, ", WATERMARK FOR ts AS ts", ", pt AS PROCTIME()", 1) +
		"INSERT INTO shops SELECT shop, n FROM orders MATCH_RECOGNIZE (PARTITION BY shop ORDER BY pt " +
		"MEASURES B.amount AS n PATTERN (A B) DEFINE B AS B.amount > A.amount);"
	plan := withoutMember(t, []byte(graphOfScript(t, script).Blueprint().Text()), "steps")
	wantDrops(t, plan, "SET 'weir.order' = 'time';"+script, map[string]bool{"": true})
}

func withoutMember(t *testing.T, plan []byte, name string) string {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(plan, &members); err != nil || members[name] == nil {
		t.Fatalf("the plan lacks %s: %v", name, err)
	}
	delete(members, name)
	text, _ := json.Marshal(members) // it was read from JSON
	return string(text)
}

func TestDropStateOfARankingCoversNoReader(t *testing.T) {
	const script = flagTables + `CREATE VIEW best AS SELECT shop, amount FROM orders
  QUALIFY ROW_NUMBER() OVER (PARTITION BY shop ORDER BY amount DESC) = 1;
INSERT INTO shops SELECT amount, COUNT(*) FROM best GROUP BY amount;
INSERT INTO others SELECT shop, SUM(amount) FROM orders GROUP BY shop;`
	plan, edited := graphOfScript(t, script).Blueprint().Text(), strings.Replace(script, " DESC", "", 1)
	wantDrops(t, plan, edited, map[string]bool{"best-top": true, "best": true, "shops": false, "best-last": false})
	wantDrops(t, plan, strings.Replace(edited, "SUM", "MAX", 1), map[string]bool{"best": false, "best,others": true})

	three := strings.Replace(script, "= 1;", "<= 3;", 1)
	plan, edited = graphOfScript(t, three).Blueprint().Text(), strings.Replace(three, " DESC", "", 1)
	wantDrops(t, plan, edited, map[string]bool{"best": false, "best,shops": true})

	last := "SET 'table.exec.state.ttl' = '1 h';" + strings.Replace(script, "amount DESC", "ts DESC", 1)
	edited = strings.Replace(last, "PARTITION BY shop", "PARTITION BY amount", 1)
	plan = graphOfScript(t, last).Blueprint().Text()
	wantDrops(t, plan, edited, map[string]bool{"best-last,shops": true, "shops": false})
}
