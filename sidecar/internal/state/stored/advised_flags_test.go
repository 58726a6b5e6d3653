package stored

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
)

// queriesOfAView differ in their steps, in the names of those steps, and in their columns.
var queriesOfAView = []string{
	"SELECT k, SUM(x) a, MAX(y) b FROM o GROUP BY k",
	"SELECT k, SUM(x) c, MAX(y) b FROM o GROUP BY k",
	"SELECT k, SUM(x) c FROM o GROUP BY k",
	"SELECT k, SUM(x) + MIN(y) a FROM o GROUP BY k",
	"SELECT * FROM (SELECT k, SUM(x) a FROM o GROUP BY k) l JOIN (SELECT k, MAX(y) b FROM o GROUP BY k) r USING (k)",
	"SELECT * FROM (SELECT k, SUM(x) c FROM o GROUP BY k) l JOIN (SELECT k, MIN(y) b FROM o GROUP BY k) r USING (k)",
	"SELECT * FROM (SELECT k, SUM(x) a FROM o GROUP BY k) m JOIN (SELECT k, MIN(y) b FROM o GROUP BY k) r USING (k)",
	"SELECT k, MAX(a) b FROM (SELECT k, SUM(x) a FROM o GROUP BY k, y) GROUP BY k",
}

func graphsOfAView(t *testing.T) (graphs []*topology.Graph) {
	t.Helper()
	const script = `SET 'pipeline.name' = 'shop';
CREATE TABLE o (k STRING, x INT, y INT) WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json');
CREATE VIEW v AS %s;
CREATE TABLE s (PRIMARY KEY (k) NOT ENFORCED)
WITH ('connector' = 'upsert-kafka', 'topic' = 's', 'key.format' = 'json', 'value.format' = 'json') AS SELECT * FROM v`
	for _, query := range queriesOfAView {
		c, err := config.Parse("job.sql", fmt.Appendf(nil, script, query), nil)
		if err != nil {
			t.Fatal(err)
		}
		graphs = append(graphs, c.Graph)
	}
	return graphs
}

// lossesWith returns what a start with the values of --drop-state loses, and the values that it lacks.
func lossesWith(t *testing.T, before, now *topology.Graph, dropped []string) (lost, lacking []string) {
	t.Helper()
	from := allHeld{Checkpoint{&checkpoint.Manifest{Plan: before.Blueprint().Text()}}}
	s := &settings.Settings{Graph: now, Logger: slog.New(slog.DiscardHandler)}
	s.Restore.DropState = forEdit(s, from, dropped...)
	s.Restore.AcceptNulls = forEdit(s, from, "v") // a plan asks for this too, if stored rows lack a column
	list, err := Transitions(s, from)
	if err != nil {
		t.Fatal(err)
	}

	for _, transition := range list {
		for _, loss := range transition.Losses() {
			lost = append(lost, loss.Operator+" "+loss.Field)
		}
	}
	if refusal, ok := errors.AsType[*failure.StateLossError](CheckLoss(s, from, list)); ok && refusal.Option() != "" {
		lacking = consent.Mentioned(strings.Split(strings.TrimPrefix(refusal.Option(), "--drop-state="), ","))
	}
	return lost, lacking
}

func TestTheAdvisedFlagDropsWhatThePlanHasShown(t *testing.T) {
	graphs, namesView := graphsOfAView(t), false
	for i, before := range graphs {
		for j, now := range graphs {
			shown, advised := lossesWith(t, before, now, nil)
			namesView = namesView || slices.Contains(advised, "v")
			if lost, lacking := lossesWith(t, before, now, advised); lacking != nil || !slices.Equal(lost, shown) {
				t.Errorf("from query %d to %d, %q loses %q and lacks %q, want %q", i, j, advised, lost, lacking, shown)
			}
		}
	}
	if !namesView {
		t.Error("no flag has named the view")
	}
}
