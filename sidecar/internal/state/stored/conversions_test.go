package stored

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

func TestDropStateResetsARenamedView(t *testing.T) {
	const script = `SET 'pipeline.name' = 'shop';
CREATE TABLE orders (shop STRING) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
CREATE TABLE counts (shop STRING PRIMARY KEY, n BIGINT)
WITH ('connector' = 'upsert-kafka', 'topic' = 'counts', 'key.format' = 'json', 'value.format' = 'json');
CREATE VIEW NAME AS SELECT shop, COUNT(*) AS n FROM orders GROUP BY shop;
INSERT INTO counts SELECT * FROM NAME`
	graph := func(view string) *topology.Graph {
		c, err := config.Parse("job.sql", []byte(strings.ReplaceAll(script, "NAME", view)), nil)
		if err != nil {
			t.Fatal(err)
		}
		return c.Graph
	}

	for dropped, want := range map[string]string{"other": "a-group", "a-group": ""} {
		s := &settings.Settings{Graph: graph("b")}
		s.Restore.DropState = []string{dropped}
		list, err := Transitions(s, Checkpoint{&checkpoint.Manifest{Plan: graph("a").Blueprint().Text()}})
		if err != nil {
			t.Fatal(err)
		}

		i := slices.IndexFunc(list, func(t topology.Transition) bool { return t.To == "b-group" })
		if list[i].From != want {
			t.Errorf("with --drop-state=%s, the group continues %q, want %q", dropped, list[i].From, want)
		}
	}
}
