package view

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology/verb"
)

// jobState is the state of an offline job. It counts the scans of lookups.
type jobState struct {
	operators map[string]entryList
	scanned   int
}

func (s *jobState) keys(_ context.Context, operator string, _ []verb.TableSpec) (keyed, func(), error) {
	return countedScans{s.operators[operator], &s.scanned}, func() {}, nil
}

func (s *jobState) scans(_ context.Context, operator, _ string, each func(scan) error) error {
	return each(s.operators[operator].scan)
}

type countedScans struct {
	entryList
	count *int
}

func (c countedScans) Scan(
	ctx context.Context, table string, group record.KeyGroup, prefix []byte, visit func(key, value []byte) error,
) error {
	*c.count++
	return c.entryList.Scan(ctx, table, group, prefix, visit)
}

const stagesPipeline = `version: 1
job: job
kafka: {brokers: [127.0.0.1:1]}
checkpoint: {store: file:///unused}
sources:
  orders: {topic: orders, format: json, fields: {shop: int}, time: {disorder: 5s}}
  customers: {topic: customers, format: json, table: true}
operators:
  totals: {from: orders, key: shop, aggregate: {n: count()}, table: true}
  unique: {from: orders, key: shop, deduplicate: {within: 1h}}
sinks:
  a: {from: totals, topic: a}
  b: {from: unique, topic: b}
  c: {from: customers, topic: c}
`

// stagesView shows a job in which the order of shop 1 is processed, and those of shops 2 to 301 wait.
func stagesView(t *testing.T) (*View, *jobState) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Parse("pipeline.yaml", []byte(stagesPipeline), nil)
	must(err)
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	job, err := offline.Start(offline.Options{Graph: c.Graph, Start: noon.Add(10 * time.Second)})
	must(err)
	_, err = job.Append("customers", record.Record{Key: []byte("ann"), Value: []byte(`{"tier": "gold"}`)})
	must(err)
	for shop := range int64(301) {
		_, err = job.Append("orders", record.Record{
			Value: fmt.Appendf(nil, `{"shop":%d}`, shop+1), Timestamp: noon.UnixMilli() + min(shop, 1)*10_000,
		})
		must(err)
	}
	return viewOf(t, job)
}

// viewOf commits a job and shows its state.
func viewOf(t *testing.T, job *offline.Job) (*View, *jobState) {
	t.Helper()
	if err := job.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}
	state := &jobState{operators: map[string]entryList{}}
	for operator, entries := range job.State() {
		for _, e := range entries {
			state.operators[operator] = append(state.operators[operator], statestore.Entry(e))
		}
		slices.SortStableFunc(state.operators[operator],
			func(a, b statestore.Entry) int { return int(a.Group) - int(b.Group) })
	}
	graph := job.Options().Graph
	v := &View{graph: graph, groups: job.Plan().Groups, state: state}
	if err := v.describe([]byte(graph.Blueprint().Text())); err != nil {
		t.Fatal(err)
	}
	return v, state
}

func TestLookupsInStages(t *testing.T) {
	v, state := stagesView(t)
	const waiting = `{"queue":[{"due":"2026-01-01T12:00:10Z","time":"2026-01-01T12:00:10Z","source":"orders",` +
		`"partition":0,"offset":1,"value":{"shop":2}}]}`
	for _, c := range []struct {
		operator, key, want string
		scans               int
	}{
		{"customers", "ann", `"operator":"customers.rows","key":"ann","value":{"tier":"gold"}}`, 0},
		{"totals", "1", `"key":1,"row":{"n":1},"value":{"n":1}}`, 0},
		{"totals", "2", "records that wait for the watermark are in totals.order", 0},
		{"totals.rows", "1", `"key":1,"value":{"rows":{"n":1}}}`, 0},
		{"totals.order", "2", `"key":2,"value":` + waiting, 1},
		{"unique", "2", waiting, 1},
		{"unique", "1", `{"queue":[{"timer":"2026-01-01T12:59:59.999Z"}],"passed":{"passed":"2026-01-01T12:00:00Z"}}`, 1},
	} {
		state.scanned = 0
		row, err := v.Get(t.Context(), c.operator, c.key)
		got := fmt.Sprint(err)
		if err == nil {
			got = string(row.AppendJSON(nil))
		}
		if !strings.Contains(got, c.want) || state.scanned != c.scans {
			t.Errorf("%s %s: got %s after %d scans, want %s after %d", c.operator, c.key, got, state.scanned, c.want, c.scans)
		}
	}
}

func TestDumpShowsEachBufferedRecordUnderItsKey(t *testing.T) {
	v, _ := stagesView(t)
	if got, want := v.WithStages([]string{"totals", "customers", "totals.rows", "typo"}),
		"[totals.order totals totals.rows customers.rows typo]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
	keys := map[string]bool{}
	err := v.Dump(t.Context(), "totals.order", "", func(r *Row) error {
		keys[string(r.Key)] = true
		if !strings.HasSuffix(string(r.Value), fmt.Sprintf(`"value":{"shop":%s}}]}`, r.Key)) {
			t.Errorf("key %s has %s", r.Key, r.Value)
		}
		return nil
	})
	if err != nil || len(keys) != 300 {
		t.Errorf("%d keys, %v", len(keys), err)
	}
}
