package sql

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const capturedJob = cdcSettings + `CREATE TABLE items (id INT PRIMARY KEY, owner INT, n INT, ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts - INTERVAL '0.005' SECOND) WITH ('topic' = 'items', ` + cdcOptions + `);
CREATE TABLE copied (id INT PRIMARY KEY, n INT) WITH ('topic' = 'copied', ` + cdcResults + `);
CREATE TABLE totals (owner INT PRIMARY KEY, n INT) WITH ('topic' = 'totals', ` + cdcResults + `);
INSERT INTO copied SELECT id, n FROM items;
INSERT INTO totals SELECT owner, SUM(n) AS n FROM items GROUP BY owner;
`

// capturedRow is a row in a database. serial never changes.
type capturedRow struct{ serial, id, owner, n, ts int }

func (r *capturedRow) String() string {
	if r == nil {
		return "null"
	}
	return fmt.Sprintf(`{"id":%d,"owner":%d,"n":%d,"ts":%d}`, r.id, r.owner, r.n, r.ts)
}

var kafkaKeys = map[string]func(*capturedRow) []byte{
	"none":   func(*capturedRow) []byte { return nil },
	"same":   func(r *capturedRow) []byte { return fmt.Appendf(nil, `{"id":%d}`, r.id) },
	"unique": func(r *capturedRow) []byte { return fmt.Appendf(nil, `{"serial":%d}`, r.serial) },
	"shared": func(r *capturedRow) []byte { return fmt.Appendf(nil, `{"owner":%d}`, r.owner) },
	"bare":   func(r *capturedRow) []byte { return fmt.Append(nil, r.owner) },
	"wider":  func(r *capturedRow) []byte { return fmt.Appendf(nil, `{"id":%d,"owner":%d}`, r.id, r.owner) },
}

// capturedTable is a table in a database, which writes the change events that Debezium would.
type capturedTable struct {
	t   *testing.T
	job *offline.Job
	key func(*capturedRow) []byte
	// rows is indexed by the ID.
	rows [6]*capturedRow
	now  int
}

func (c *capturedTable) write(key, value []byte) {
	partition := int32(crc32.ChecksumIEEE(key) % 3)
	_, err := c.job.Append("items", record.Record{Key: key, Value: value, Partition: partition, Timestamp: int64(c.now)})
	must(c.t, err)
}

func (c *capturedTable) capture(before, after *capturedRow) {
	const event = `{"op":%q,"before":%v,"after":%v}`
	if before != nil && after != nil && string(c.key(before)) == string(c.key(after)) {
		c.write(c.key(after), fmt.Appendf(nil, event, "u", before, after))
		return
	}

	if before != nil {
		c.write(c.key(before), fmt.Appendf(nil, event, "d", before, "null"))
		c.write(c.key(before), nil)
	}
	if after != nil {
		c.write(c.key(after), fmt.Appendf(nil, event, "c", "null", after))
	}
}

// change inserts, updates or deletes a row. Most changes share their timestamp with others.
func (c *capturedTable) change(random *rand.Rand, serial int) {
	c.now += random.IntN(4) / 3 * random.IntN(9)
	id := random.IntN(len(c.rows))
	before := c.rows[id]
	c.rows[id] = nil
	if random.IntN(5) == 0 {
		c.capture(before, nil)
		return
	}

	after := &capturedRow{serial: serial, id: id, owner: random.IntN(4), n: serial, ts: c.now - random.IntN(9)}
	if before != nil {
		after.serial = before.serial
	}
	if other := random.IntN(len(c.rows)); c.rows[other] == nil {
		after.id = other
	}
	c.rows[after.id] = after
	c.capture(before, after)
}

func (c *capturedTable) compare() {
	copied, totals, sums := map[string]string{}, map[string]string{}, map[int]int{}
	for _, r := range c.rows {
		if r != nil {
			sums[r.owner] += r.n
			copied[fmt.Sprintf(`{"id":%d}`, r.id)] = fmt.Sprintf(`{"n":%d}`, r.n)
			totals[fmt.Sprintf(`{"owner":%d}`, r.owner)] = fmt.Sprintf(`{"n":%d}`, sums[r.owner])
		}
	}
	wantCompacted(c.t, c.job, "copied", copied)
	wantCompacted(c.t, c.job, "totals", totals)
}

// disturb lets a job work, take a checkpoint or crash, now and then.
func disturb(t *testing.T, job *offline.Job, random *rand.Rand) {
	switch random.IntN(16) {
	case 0:
		must(t, job.Restart(job.Options()))
	case 1:
		must(t, job.Checkpoint(t.Context()))
	case 2, 3, 4:
		must(t, job.Step(t.Context(), random.IntN(30)))
	}
}

func TestTablesOfChangeEventsEqualTheDatabase(t *testing.T) {
	t.Parallel()
	for order, script := range map[string]string{
		"arrival": capturedJob,
		"time":    "SET 'weir.order' = 'time';" + capturedJob,
		"as of":   capturedJob + temporalJoin,
	} {
		o := load(t, "job.sql", script)
		o.Partitions, o.Subtasks, o.Start = topology.Partitions{"items": 3}, 2, versionsClock

		for name, key := range kafkaKeys {
			for seed := range testrun.Seeds(t, 12) {
				t.Run(fmt.Sprint(order, "/", name, "/", seed), func(t *testing.T) {
					o.Random, o.Unaligned = rand.New(rand.NewPCG(seed, 0)), seed%2 == 0
					followCapturedTable(t, o, key)
				})
			}
		}
	}
}

func followCapturedTable(t *testing.T, o offline.Options, key func(*capturedRow) []byte) {
	job, err := offline.Start(o)
	must(t, err)

	table := capturedTable{t: t, job: job, key: key, now: 1000}
	for serial := range 60 {
		table.change(o.Random, serial)
		if o.Random.IntN(6) == 0 {
			job.Stall("items", o.Random.Int32N(3), o.Random.IntN(2) == 0)
		}
		disturb(t, job, o.Random)
	}

	for partition := range int32(3) {
		job.Stall("items", partition, false)
	}
	job.End()
	must(t, job.Commit(t.Context()))
	table.compare()
}
