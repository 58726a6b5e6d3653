package provision

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/config"
)

func TestOnlyTheTopicOfAnUpsertedTableIsCompacted(t *testing.T) {
	c, err := config.Parse("p.yaml", []byte(`version: 1
job: j
sources: {in: {topic: in, format: json, fields: {k: string}}}
operators:
  sums: {from: in, key: k, aggregate: {n: count()}}
  rows: {from: in, key: k, aggregate: {n: count()}, table: true}
sinks:
  kept: {from: rows, topic: kept, postgres: {url: "postgres://127.0.0.1/db", table: c, on_conflict: keep_first}}
  more: {from: sums, topic: upserted}
  upserted: {from: sums, topic: upserted, postgres: {url: "postgres://127.0.0.1/db", table: a, key: [k]}}
  appended: {from: sums, topic: appended, postgres: {url: "postgres://127.0.0.1/db", table: b}}
  archived: {from: sums, topic: archived, files: {path: "file:///lake"}}
`), nil)
	if err != nil {
		t.Fatal(err)
	}

	got := map[string]map[string]string{}
	for _, topic := range wanted(c.Graph, nil, nil) {
		if len(topic.Config) > 0 {
			got[topic.Name] = topic.Config
		}
	}
	const want = "map[upserted:map[cleanup.policy:compact delete.retention.ms:604800000 min.compaction.lag.ms:259200000]]"
	if fmt.Sprint(got) != want {
		t.Errorf("the settings are %v", got)
	}
}

func TestAnIntermediateTopicIsWantedOnce(t *testing.T) {
	c, err := config.Parse("p.yaml", []byte(`{version: 1, job: j, sources: {a: {topic: a}, b: {topic: b}},
  sinks: {first: {from: a, topic: b}, second: {from: b, topic: c}}}`), nil)
	if err != nil {
		t.Fatal(err)
	}

	if got := wanted(c.Graph, nil, nil); len(got) != 3 || got[1].Role != sink {
		t.Errorf("the topics are %v, want b once, as a sink", got)
	}
}

func TestTheTopicOfAViewOutlastsItsRetention(t *testing.T) {
	c, err := config.Parse("p.yaml", []byte(`version: 1
job: j
sources: {in: {topic: in, format: json, fields: {k: string, at: int}, time: {from: at, disorder: 1s}, on_late: drop}}
operators: {sums: {from: in, key: k, window: {size: 1h}, aggregate: {n: count()}}}
sinks: {hourly: {from: sums, topic: hourly, key: "[key, window_start]", view: {retention: 3d}}}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	got := wanted(c.Graph, nil, nil)[1].Config
	if got["cleanup.policy"] != "compact,delete" || got["retention.ms"] != "864000000" {
		t.Errorf("the settings are %v", got)
	}
}
