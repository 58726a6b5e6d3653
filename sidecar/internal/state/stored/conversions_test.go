package stored

import (
	"cmp"
	"fmt"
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
		from := Checkpoint{&checkpoint.Manifest{Plan: graph("a").Blueprint().Text()}}
		s.Restore.DropState = forEdit(s, from, dropped)
		list, err := Transitions(s, from)
		if err != nil {
			t.Fatal(err)
		}

		i := slices.IndexFunc(list, func(t topology.Transition) bool { return t.To == "b-group" })
		if list[i].From != want {
			t.Errorf("with --drop-state=%s, the group continues %q, want %q", dropped, list[i].From, want)
		}
	}
}

func TestDropStateResetsARenamedField(t *testing.T) {
	const pipeline = `version: 1
job: shop
sources: {orders: {topic: orders, format: json, on_late: drop, time: {from: at, disorder: 1m}}}
operators: {totals: {from: orders, key: shop, %s aggregate: {%s}}}
sinks: {out: {from: totals, topic: out}}`

	for _, window := range []string{"", "window: {size: 1h},"} {
		graph := func(fields string) *topology.Graph {
			c, err := config.Parse("job.yaml", fmt.Appendf(nil, pipeline, window, fields), nil)
			if err != nil {
				t.Fatal(err)
			}
			return c.Graph
		}
		from := allHeld{Checkpoint{&checkpoint.Manifest{Plan: graph("a: sum(x), b: sum(y)").Blueprint().Text()}}}

		for _, c := range []struct{ fields, flag, lost string }{
			{"c: sum(x), b: sum(y)", "other", ""},
			{"c: sum(x), b: sum(y)", "totals", "a"},
			{"c: sum(x)", "other", "ab"},          // the plan shows the effect of the flag that it asks for
			{"a: sum(y), b: sum(z)", "other", ""}, // two changed arguments
		} {
			s := &settings.Settings{Graph: graph(c.fields)}
			s.Restore.DropState = forEdit(s, from, c.flag)
			list, err := Transitions(s, from)
			if err != nil {
				t.Fatal(err)
			}

			lost := ""
			for _, transition := range list {
				for _, loss := range transition.Losses() {
					lost += cmp.Or(loss.Field, loss.Operator)
				}
			}
			if lost != c.lost {
				t.Errorf("%s %s with --drop-state=%s loses %q, want %q", window, c.fields, c.flag, lost, c.lost)
			}
		}
	}
}

// allHeld is a checkpoint in which every step has entries.
type allHeld struct{ Checkpoint }

func (allHeld) Holds(string) bool { return true }
