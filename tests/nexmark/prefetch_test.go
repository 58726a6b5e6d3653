package nexmark

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// coldTable acts as a table beyond the cache. It counts the lookups of keys that were neither
// prefetched nor used since the last barrier.
type coldTable struct {
	*memstate.Table
	cached          map[memstate.Key]bool
	batched, single int
}

func (c *coldTable) load(group record.KeyGroup, key []byte, count *int) {
	if k := (memstate.Key{Group: group, Key: string(key)}); !c.cached[k] {
		c.cached[k] = true
		*count++
	}
}

func (*coldTable) Fetching() bool { return true }

func (c *coldTable) Warm(records []record.Record, group func(*record.Record) record.KeyGroup) int {
	records = records[:min(len(records), 300)]
	for i := range records {
		c.load(group(&records[i]), records[i].Key, &c.batched)
	}
	return len(records)
}

func (c *coldTable) Get(group record.KeyGroup, key []byte) ([]byte, bool, error) {
	c.load(group, key, &c.single)
	return c.Table.Get(group, key)
}

func (c *coldTable) Upsert(group record.KeyGroup, key []byte, size int) ([]byte, bool, error) {
	c.load(group, key, &c.single)
	return c.Table.Upsert(group, key, size)
}

func (c *coldTable) Put(group record.KeyGroup, key, value []byte) error {
	c.load(group, key, new(int))
	return c.Table.Put(group, key, value)
}

const coldPipeline = `
version: 1
job: cold
checkpoint: {store: "file:///checkpoints"}
state: {dir: /state}
sources:
  bids: {topic: bids, format: json, time: {disorder: 4s}, on_late: drop}
operators: {%s}
sinks: {out: {from: o, topic: out}}
`

func TestLookupsBeyondTheCacheAreBatched(t *testing.T) {
	const (
		ofBids  = "o: {from: bids, key: price, "
		table   = "t: {from: bids, key: price, map: {p: price}, table: true}, "
		ofTable = table + "o: {from: t, "
	)
	events := Generate(Options{Seed: 1, Events: 2500, Rate: 1000, Partitions: 1, Disorder: 1000})
	for name, operators := range map[string]string{
		"count_distinct": ofBids +
			`aggregate: {a: count_distinct(channel), b: "count_distinct(price < 5000 ? bidder : nil)"}}`,
		"with a TTL":             ofBids + `aggregate: {a: count_distinct(channel)}, ttl: 1h}`,
		"deduplicate":            ofBids + `deduplicate: {within: 1h}}`,
		"deduplicate on arrival": ofBids + `deduplicate: {within: 1s}, order: arrival}`,
		"sessions":               ofBids + `window: {gap: 1s}, aggregate: {n: count()}}`,
		"tumbling window":        ofBids + `window: {size: 1s}, aggregate: {n: count()}}`,
		"table":                  ofBids + `map: {bidder: bidder}, table: true}`,
		"presorted table":        ofBids + `aggregate: {n: count()}, table: true}`,
		"table on arrival":       ofBids + `aggregate: {n: count()}, order: arrival, table: true}`,
		"interval join":          ofBids + `join: {with: bids, key: price, between: [-1s, 1s], select: {n: left.bidder}}}`,
		"lookup":                 table + ofBids + `join: {with: t, at: as_of, select: {n: right.p}}}`,
		"primary-key join":       ofTable + `key: key, join: {with: t, select: {n: right.p}}}`,
		"foreign-key join":       ofTable + `key: p + 1, join: {with: t, select: {n: right.p}}}`,
		"aggregate of a table":   ofTable + `key: p + 1, aggregate: {n: max(p)}}`,
		"top of a table":         ofTable + `key: p + 1, top: {n: 2, by: [p]}}`,
	} {
		t.Run(name, func(t *testing.T) {
			var bids []record.Record
			for r := range events.Records(BidsTopic) {
				bids = append(bids, record.Record{
					Key: r.Key, Value: r.Value, Timestamp: r.Time, Offset: int64(len(bids)), Group: record.NoGroup,
				})
			}
			batched := 0
			for name, table := range runCold(t, fmt.Sprintf(coldPipeline, operators), bids) {
				// A table that has an entry for each key group is read at the start.
				batched += table.batched
				if table.single > 4 {
					t.Errorf("%s: %d single lookups and %d batched ones", name, table.single, table.batched)
				}
			}
			if batched < 1000 {
				t.Errorf("only %d lookups were batched", batched)
			}
		})
	}
}

// runCold passes bids through the steps of a pipeline, and returns their tables.
func runCold(t *testing.T, pipeline string, bids []record.Record) map[string]*coldTable {
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	must(t, os.WriteFile(file, []byte(pipeline), 0o600))
	c, err := config.Load(config.Options{File: file})
	must(t, err)
	plan, err := topology.NewPlanWithGroups(c.Graph, topology.Partitions{"bids": 1, "out": 1}, 1, 2)
	must(t, err)
	tables := map[string]*coldTable{}
	inputs := make([]record.Batch, len(plan.Steps))
	var deliver func([]topology.Target, []record.Record)
	deliver = func(targets []topology.Target, records []record.Record) {
		for _, to := range targets {
			switch to.Kind {
			case topology.ToStep:
				inputs[to.Index].KeepAll(records)
			case topology.ToEdge:
				deliver(plan.Edges[to.Index].Out, records)
			}
		}
	}
	deliver(plan.Steps[0].Out, bids) // the first step assigns event times, which the records have
	for i, s := range plan.Steps[1:] {
		b := &inputs[i+1]
		op, err := s.New(topology.OperatorContext{
			Groups: plan.Groups, Sources: []string{"bids"}, Owns: func(record.KeyGroup) bool { return true },
			Now:    func() time.Time { return time.UnixMilli(start).AddDate(0, 0, 1) },
			Reject: func(_ *record.Record, cause error) error { return cause },
			State: func(name string) (verb.Table, error) {
				table := &coldTable{Table: memstate.NewTable(), cached: map[memstate.Key]bool{}}
				tables[s.Name+"/"+name] = table
				return table, nil
			},
		})
		must(t, err)
		advance(t, op, start, b) // presorted records then bypass the queue
		must(t, op.Process(b))
		_, err = op.Barrier(1, b) // buffered records then come from the state
		must(t, err)
		for name, table := range tables {
			if !strings.HasSuffix(name, "/queue") { // a queue reads a page of items at a time
				clear(table.cached)
			}
		}
		advance(t, op, start+100_000, b)
		deliver(s.Out, b.Records)
	}
	return tables
}

func advance(t *testing.T, op verb.Operator, watermark int64, b *record.Batch) {
	for timed, more := op.(verb.Timed); more; {
		p, err := timed.Advance(record.Watermark{Time: watermark}, b)
		must(t, err)
		more = p.More
	}
}
