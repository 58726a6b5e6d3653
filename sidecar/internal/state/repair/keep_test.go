package repair

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// keepScript takes the queries of the topics kept and other. Each @ is a number that the edit
// changes.
const keepScript = `SET 'pipeline.name' = 'job'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (k STRING, amount INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json', 'properties.bootstrap.servers' = '127.0.0.1:1');
CREATE TABLE users (id STRING PRIMARY KEY NOT ENFORCED, city STRING, age INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'users', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE kept (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'kept', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE other (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'other', 'key.format' = 'raw', 'value.format' = 'json');
CREATE VIEW priced AS SELECT k, amount, amount * @ AS price, ts FROM orders;
CREATE VIEW sizes AS SELECT city, COUNT(*) AS n FROM users GROUP BY city;
CREATE VIEW sums AS SELECT k, SUM(amount) AS n FROM orders GROUP BY k;
INSERT INTO other %[2]s;
INSERT INTO kept %[1]s;`

const (
	keptSum   = "SELECT k, SUM(amount) FROM orders GROUP BY k"
	keptJoin  = "SELECT city, SUM(amount) FROM orders JOIN users ON k = id GROUP BY city"
	ofCities  = "SELECT city, COUNT(*) FROM users WHERE age > @ GROUP BY city"
	keptDaily = "SELECT k || CAST(window_start AS STRING), SUM(amount) FROM TUMBLE(orders, ts, INTERVAL '1' DAY) " +
		"WHERE amount > 0 GROUP BY k, window_start, window_end"
)

// editedJob returns the edited pipeline after a checkpoint in which all steps have state.
func editedJob(t *testing.T, kept, other string) *Job {
	t.Helper()
	load := func(number string) *settings.Settings {
		text := strings.ReplaceAll(fmt.Sprintf(keepScript, kept, other), "@", number)
		c, err := config.Parse("job.sql", []byte(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		return &settings.Settings{Graph: c.Graph}
	}

	last := &checkpoint.Manifest{Written: new(checkpoint.Written)}
	j := &Job{Settings: load("2"), Last: last, Outputs: []checkpoint.Topic{{Topic: "kept"}, {Topic: "other"}}}
	for _, topic := range j.sinkTopics() {
		last.Written.Topics = append(last.Written.Topics, topic.written)
	}
	before := j.Settings.Graph.Blueprint()
	last.Plan = before.Text()
	for _, o := range before.Operators {
		last.States = append(last.States,
			record.StateHandle{Operator: o.Name, KeyGroups: []record.KeyGroup{0}, Blobs: []record.Blob{{}}})
	}

	j.Settings = load("3")
	return j
}

func keepWithoutOrders(j *Job, accepted ...string) (*Rebuild, error) {
	r := &checkpoint.Repair{Phase: checkpoint.Replaying, Rebuilding: new(checkpoint.Rebuilding), Kept: []string{"kept"}}
	plan := &Rebuild{Repair: r, Incomplete: []string{"orders"}}
	return plan, j.Keep(plan, &checkpoint.Rebuild{Accepted: accepted})
}

func TestAnUnchangedQueryIsKeptBesideAChangedOne(t *testing.T) {
	unchanged := []string{
		keptSum, keptJoin, keptDaily, "SELECT * FROM sums",
		strings.Replace(keptSum, "orders", "priced", 1), strings.Replace(keptDaily, "orders", "priced", 1),
		"SELECT k, amount FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY amount) AS r FROM orders) WHERE r = 1",
	}
	changed := []string{
		ofCities, keptSum + " HAVING SUM(amount) > @", "SELECT k, n + @ FROM sums",
		"SELECT k, SUM(price) FROM priced GROUP BY k", "SELECT k, price FROM priced WHERE amount > 0",
		"SELECT SUBSTRING(k, @), COUNT(*) FROM orders GROUP BY 1",
		"SELECT /*+ STATE_TTL('orders' = '@ d') */ k, COUNT(*) FROM orders GROUP BY k",
		"SELECT city, SUM(price) FROM priced JOIN users ON k = id GROUP BY city",
		strings.Replace(keptDaily, "'1'", "'@'", 1),
	}
	for _, kept := range unchanged {
		for _, other := range changed {
			j := editedJob(t, kept, other)
			got := topology.UnchangedOutputs(j.Settings.Graph, []byte(j.Last.Plan))
			if plan, err := keepWithoutOrders(j); !got["kept"] || got["other"] || err != nil || !plan.Exact {
				t.Errorf("%s\nbeside %s:\nunchanged are %v, error %v", kept, other, got, err)
			}
		}
	}
}

func TestAQueryThatCannotContinueIsRefused(t *testing.T) {
	for reason, queries := range map[string][2]string{
		"a window or a watermark": {strings.Replace(keptDaily, "'1'", "'@'", 1), ofCities},
		"would lose the state":    {strings.Replace(keptDaily, "SUM(amount)", "SUM(amount * @)", 1), ofCities},
		"needs all rows of":       {"SELECT * FROM sums", "SELECT CAST(n / @ AS STRING), COUNT(*) FROM sums GROUP BY 1"},
		"its results depend on": {
			"SELECT k, SUM(n) FROM orders JOIN sizes ON k = city GROUP BY k", "SELECT city, n + @ FROM sizes",
		},
	} {
		_, err := keepWithoutOrders(editedJob(t, queries[0], queries[1]))
		refusal, refused := errors.AsType[*KeepError](err)
		if !refused || !strings.Contains(refusal.Reason, reason) || refusal.Consent != "lost-history:kept" {
			t.Errorf("the error is %v, want %q and the consent", err, reason)
		}
		t.Log(err)
	}
}

func TestKeptStateMustBeComplete(t *testing.T) {
	apart, overtaken := editedJob(t, keptSum, ofCities), editedJob(t, keptSum, ofCities)
	overtaken.Last.InFlight = make([]record.InFlight, 1)
	for j, needsPause := range map[*Job]bool{apart: false, overtaken: true, editedJob(t, keptJoin, ofCities): true} {
		plan, err := keepWithoutOrders(j)
		if err != nil || plan.Unfinished != needsPause || slices.Contains(plan.KeptSteps, "users") {
			t.Errorf("%v: unfinished is %t, error %v", plan.KeptSteps, plan.Unfinished, err)
		}
		if _, err := keepWithoutOrders(j, Unfinished); (err != nil) != needsPause {
			t.Errorf("%v without a pause: error %v", plan.KeptSteps, err)
		}
	}

	apart.Last.Repair = &checkpoint.Repair{Phase: checkpoint.Correcting, Outputs: []checkpoint.Correction{{Topic: "kept"}}}
	if _, err := keepWithoutOrders(apart); err == nil {
		t.Error("the rebuild would end the corrections of a kept topic")
	}
}

func TestAReplayMutesOnlyTheKeptQuery(t *testing.T) {
	j := editedJob(t, keptJoin, ofCities)
	rebuild, err := keepWithoutOrders(j)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := topology.NewPlan(j.Settings.Graph, topology.Partitions{"orders": 2, "users": 2, "kept": 2, "other": 2}, 2)
	if err != nil {
		t.Fatal(err)
	}

	muted := topology.MutedTargets(plan, DivisionOf(rebuild.Repair))
	for i, step := range plan.Steps {
		want := strings.Contains(step.Name, "kept") || strings.HasPrefix(step.Name, "orders")
		if got := muted[topology.Target{Kind: topology.ToStep, Index: i}]; got != want {
			t.Errorf("step %s: muted is %t", step.Name, got)
		}
	}
}

func TestStateWithoutASinkLosesHistoryOnlyWithConsent(t *testing.T) {
	c, err := config.Parse("job.yaml", []byte(`version: 1
job: job
kafka: {brokers: ["127.0.0.1:1"]}
sources: {orders: {topic: orders, format: json}}
operators: {counts: {from: orders, key: value.k, aggregate: {n: count()}}}
sinks: {kept: {from: orders, topic: kept}}`), nil)
	if err != nil {
		t.Fatal(err)
	}

	last := &checkpoint.Manifest{Plan: c.Graph.Blueprint().Text(), Written: new(checkpoint.Written)}
	j := &Job{Settings: &settings.Settings{Graph: c.Graph}, Last: last}
	if _, err := keepWithoutOrders(j); err == nil || !strings.Contains(err.Error(), "operator counts") {
		t.Errorf("without consent: %v", err)
	}
	if _, err := keepWithoutOrders(j, LostHistory); err != nil {
		t.Error(err)
	}
}

func TestARollbackKeepsNoQueryWhoseRecordsAreInFlight(t *testing.T) {
	j := editedJob(t, keptSum, ofCities)
	plan, err := topology.NewPlan(j.Settings.Graph, topology.Partitions{"orders": 2, "users": 2, "kept": 2, "other": 2}, 2)
	if err != nil {
		t.Fatal(err)
	}

	verdicts := map[bool]int{}
	for _, edge := range plan.Edges {
		into := plan.Destinations(edge.Out)
		j.Last.InFlight = []record.InFlight{{Channels: []record.Channel{{Into: into}}}}
		refused := j.CheckDrained(t.Context(), []string{"kept"}) != nil
		verdicts[refused]++
		if refused != strings.Contains(fmt.Sprint(into), "kept") {
			t.Errorf("records for %q prevent keeping: %v", into, refused)
		}
	}
	if len(verdicts) < 2 {
		t.Errorf("all edges have the same verdict: %v", verdicts)
	}
}
