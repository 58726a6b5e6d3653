package load

import (
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/topology"
)

const sharingPipeline = `version: 1
job: job
compiler: {share_operators: true}
sources:
  a: {topic: a, format: json}
operators:
  first: {from: a, key: k, aggregate: {n: count()}}
  second: {from: a, key: k, aggregate: {n: count()}}
  pairs: {from: first, key: n, join: {with: second, key: n, ttl: 1h}}
sinks:
  x: {from: pairs, topic: x}
`

// countedInputs returns the input of each node of a new job, if each step has got one record.
func countedInputs(t *testing.T, pipeline string) map[string]int64 {
	return countedInputsOf(t, "pipeline.yaml", pipeline)
}

func countedInputsOf(t *testing.T, file, pipeline string) map[string]int64 {
	c, err := config.Parse(file, []byte(pipeline), nil)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := topology.NewPlan(c.Graph, topology.Partitions{"a": 1, "x": 1}, 1)
	if err != nil {
		t.Fatal(err)
	}
	plan.ChooseFeatures(nil, func(f topology.StateFeature) bool { return f == topology.FeatureShortcuts })

	steps := make([]task.StepStats, len(plan.Steps))
	for i := range steps {
		steps[i].RecordsIn.Store(1)
	}

	m := NewMeter(c.Graph, plan, []Subtask{{Steps: steps}}, func() Traffic { return Traffic{} })
	got := map[string]int64{}
	for i, counted := range m.count() {
		got[m.nodes[i].ID] = counted.in
	}
	return got
}

func TestAnOperatorWithoutStepsCountsNothing(t *testing.T) {
	if got := countedInputs(t, sharingPipeline); got["first"] != 1 || got["second"] != 0 {
		t.Errorf("the nodes have the inputs %v, want 1 for first and 0 for second", got)
	}
}

const bypassingPipeline = `version: 1
job: job
sources:
  a: {topic: a, format: json, envelope: debezium, primary_key: [id]}
operators:
  ids: {from: a, map: {id: 'sql("id::INT")'}}
  keyed: {from: ids, key: 'sql("ROW(id::INT)")', top: {n: 1, by: ['sql("1")'], output: rows}}
  pairs: {from: a, key: "[parent]", join: {with: keyed}}
sinks:
  x: {from: pairs, topic: x}
`

func TestABypassedOperatorCountsItsKeyChange(t *testing.T) {
	if got := countedInputs(t, bypassingPipeline); got["keyed"] != 1 {
		t.Errorf("the nodes have the inputs %v, want 1 for keyed", got)
	}
}

func TestAStarJoinCountsAllChangesOfBothTables(t *testing.T) {
	const options = "WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = "
	got := countedInputsOf(t, "job.sql", `SET 'pipeline.name' = 'job';
CREATE TABLE a (id INT PRIMARY KEY NOT ENFORCED, n INT) `+options+`'a');
CREATE TABLE x (id INT PRIMARY KEY NOT ENFORCED, n INT) `+options+`'x');
INSERT INTO x SELECT a.id, b.n FROM a JOIN a b ON b.id = a.n;`)
	if got["x-join-b"] != 2 {
		t.Errorf("the nodes have the inputs %v, want 2 for the join", got)
	}
}
