package nexmark

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/tool/memstate"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// coldTable acts as a table beyond the cache. It counts the lookups of keys that were neither
// prefetched nor used before.
type coldTable struct {
	*memstate.Table
	cached          map[memstate.Key]bool
	batched, single int
}

func (c *coldTable) load(group record.KeyGroup, key []byte, count *int) {
	if k := (memstate.Key{Group: group, Key: string(key)}); !c.cached[k] && c.Entries[k] == nil {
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

const coldPipeline = `
version: 1
job: cold
checkpoint: {store: "file:///checkpoints"}
state: {dir: /state}
sources:
  bids: {topic: bids, format: json, time: {disorder: 4s}, on_late: drop}
operators: {o: {from: bids, key: price, %s}}
sinks: {out: {from: o, topic: out}}
`

func TestLookupsBeyondTheCacheAreBatched(t *testing.T) {
	events := Generate(Options{Seed: 1, Events: 2500, Rate: 1000, Partitions: 1, Disorder: 1000})
	for name, verb := range map[string]string{
		"count_distinct": `aggregate: {a: count_distinct(channel), b: "count_distinct(price < 5000 ? bidder : nil)"}`,
		"with a TTL":     `aggregate: {a: count_distinct(channel)}, ttl: 1h`,
		"deduplicate":    `deduplicate: {within: 1h}`,
		"sessions":       `window: {gap: 1s}, aggregate: {n: count()}`,
		"table":          `map: {bidder: bidder}, table: true`,
		"interval join":  `join: {with: bids, key: price, between: [-1s, 1s], select: {n: left.bidder}}`,
	} {
		t.Run(name, func(t *testing.T) {
			var b record.Batch
			for r := range events.Records(BidsTopic) {
				b.Records = append(b.Records, record.Record{Key: r.Key, Value: r.Value, Timestamp: r.Time, Group: record.NoGroup})
			}
			batched := 0
			for name, table := range runCold(t, fmt.Sprintf(coldPipeline, verb), &b) {
				// A table that has an entry for each key group is read at the start.
				if batched += table.batched; table.single > 4 {
					t.Errorf("%s: %d single lookups and %d batched ones", name, table.single, table.batched)
				}
			}
			if batched < 1000 {
				t.Errorf("only %d lookups were batched", batched)
			}
		})
	}
}

// runCold passes b through the steps of a pipeline, and returns their tables.
func runCold(t *testing.T, pipeline string, b *record.Batch) map[string]*coldTable {
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	must(t, os.WriteFile(file, []byte(pipeline), 0o600))
	c, err := config.Load(config.Options{File: file})
	must(t, err)
	plan, err := topology.NewPlanWithGroups(c.Graph, topology.Partitions{"bids": 1, "out": 1}, 1, 2)
	must(t, err)
	tables := map[string]*coldTable{}
	for _, s := range plan.Steps[1:] { // the first assigns event times, which the records have
		if s.Name == "o.right" { // a join gets left records only
			continue
		}
		op, err := s.New(topology.OperatorContext{
			Groups: plan.Groups, Sources: []string{"bids"}, Owns: func(record.KeyGroup) bool { return true },
			Now:    func() time.Time { return time.UnixMilli(start).AddDate(0, 0, 1) },
			Reject: func(_ *record.Record, cause error) error { return cause },
			State: func(name string) (topology.Table, error) {
				table := &coldTable{Table: memstate.NewTable(), cached: map[memstate.Key]bool{}}
				tables[s.Name+"/"+name] = table
				return table, nil
			},
		})
		must(t, err)
		must(t, op.Process(b))
		_, err = op.Barrier(1, b) // buffered records then come from the state
		must(t, err)
		for timed, more := op.(topology.Timed); more; {
			p, err := timed.Advance(record.Watermark{Time: start + 100_000}, b)
			must(t, err)
			more = p.More
		}
	}
	return tables
}
