package sql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

var versionsClock = time.UnixMilli(1_000_000)

const temporalJoin = `CREATE TABLE asked (q INT, id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'asked', 'format' = 'json');
CREATE TABLE answers (q INT PRIMARY KEY, n INT) WITH ('topic' = 'answers', ` + cdcResults + `);
INSERT INTO answers SELECT q, n FROM asked a JOIN items FOR SYSTEM_TIME AS OF a.ts i ON a.id = i.id;
`

// versionedCopy takes the options of the table. The copy and the join read one view of it.
const versionedCopy = cdcSettings + `CREATE TABLE stock (id INT PRIMARY KEY, n INT, ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts - INTERVAL '0.010' SECOND) WITH ('topic' = 'items', %s);
CREATE VIEW items AS SELECT id, n FROM stock WHERE n > 0;
CREATE TABLE copied (id INT PRIMARY KEY, n INT) WITH ('topic' = 'copied', ` + cdcResults + `);
INSERT INTO copied SELECT id, n FROM items;
`

// rowVersion is a row from the time at on. It is a delete if n is negative.
type rowVersion struct{ id, n, at int }

func (v rowVersion) send(t *testing.T, job *offline.Job, options string) {
	r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, v.id), Timestamp: int64(v.at)}
	row := fmt.Appendf(nil, `{"id":%d,"n":%d,"ts":%d}`, v.id, v.n, v.at)

	switch {
	case options == cdcOptions:
		op := map[bool]string{false: "u", true: "d"}[v.n < 0]
		r.Value = fmt.Appendf(nil, `{"op":%q,"before":%s,"after":%s,"source":{"ts_ms":%d},"ts_ms":9000}`,
			op, r.Key, row, v.at)
		r.Timestamp = 9000
		if v.id == 2 {
			r.Key = []byte("another key")
		}
	case v.n >= 0:
		r.Value = row
	}

	_, err := job.Append("items", r)
	must(t, err)
}

func askAt(t *testing.T, job *offline.Job, id, at int) (key string) {
	value := fmt.Appendf(nil, `{"q":%d,"id":%d,"ts":%d}`, 10*at+id, id, at)
	_, err := job.Append("asked", record.Record{Value: value, Timestamp: int64(at)})
	must(t, err)
	return fmt.Sprintf(`{"q":%d}`, 10*at+id)
}

// validAt returns n of the latest version up to a time, or 0.
func validAt(versions []rowVersion, id, at int) int {
	var valid rowVersion
	for _, v := range versions {
		if v.id == id && v.at <= at && v.at >= valid.at {
			valid = v
		}
	}
	return valid.n
}

// randomVersions are out of order within the watermark, but none is older than a delete before it.
func randomVersions(random *rand.Rand) (versions []rowVersion) {
	var deleted [3]int
	for now := 100; now < 200; now += random.IntN(5) {
		v := rowVersion{id: 1 + random.IntN(2), n: random.IntN(5) - 1, at: now}
		if v.n < 0 {
			deleted[v.id] = now
		} else {
			v.at = max(now-random.IntN(11), deleted[v.id])
		}
		versions = append(versions, v)
	}
	return versions
}

func TestATemporalJoinGoesByTimeAndACopyByOffset(t *testing.T) {
	for name, options := range map[string]string{"upserts": cdcUpserts, "change events": cdcOptions} {
		o := load(t, "job.sql", fmt.Sprintf(versionedCopy, options)+temporalJoin)
		o.Subtasks, o.Start = 2, versionsClock

		for seed := range testrun.Seeds(t, 20) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				o.Random, o.Unaligned = rand.New(rand.NewPCG(seed, 0)), seed%2 == 0
				followVersions(t, o, options)
			})
		}
	}
}

func followVersions(t *testing.T, o offline.Options, options string) {
	job, err := offline.Start(o)
	must(t, err)

	versions := randomVersions(o.Random)
	answers, copied := map[string]string{}, map[string]string{}
	set := func(rows map[string]string, key string, n int) {
		delete(rows, key)
		if n > 0 {
			rows[key] = fmt.Sprintf(`{"n":%d}`, n)
		}
	}

	for at := 85; at < 205; at++ {
		set(answers, askAt(t, job, 1, at), validAt(versions, 1, at))
		set(answers, askAt(t, job, 2, at), validAt(versions, 2, at))
	}
	for _, v := range versions {
		v.send(t, job, options)
		set(copied, fmt.Sprintf(`{"id":%d}`, v.id), v.n)
		disturb(t, job, o.Random)
	}

	job.End()
	must(t, job.Commit(t.Context()))
	wantCompacted(t, job, "answers", answers)
	wantCompacted(t, job, "copied", copied)
}

// Each list of versions leaves n = 4 at the time 5000, and no row with the ID 2.
func TestDeletesWhoseClockDiffersFromTheRows(t *testing.T) {
	const yaml = `version: 1
job: shop
sources:
  items: {topic: items, format: json, key_format: json, table: true, time: {from: ts, disorder: 10ms}}
  asked: {topic: asked, format: json, time: {from: ts, disorder: 0s}, on_late: fail}
operators: {joined: {from: asked, key: id, join: {with: items, at: as_of, select: {n: right.n}}}}
sinks: {answers: {from: joined, topic: answers}}`

	for name, versions := range map[string][]rowVersion{
		"deleted later":      {{1, 4, 100}, {1, -1, 5001}, {2, 4, 100}, {2, -1, 5000}},
		"inserted again":     {{1, 3, 100}, {1, -1, 4000}, {1, 4, 101}},
		"first in the topic": {{1, -1, 4000}, {1, 4, 100}},
		"slow clock":         {{1, 4, 100}, {2, 4, 900}, {2, -1, 5}},
		"fast clock":         {{1, 4, 100}, {2, 4, 900}, {2, -1, 2_000_000_000}},
	} {
		t.Run(name, func(t *testing.T) {
			o := load(t, "job.yaml", yaml)
			o.Start = versionsClock
			job, err := offline.Start(o)
			must(t, err)

			for _, v := range versions {
				v.send(t, job, cdcUpserts)
			}
			askAt(t, job, 1, 5000)
			askAt(t, job, 2, 5000)

			job.End()
			must(t, job.Commit(t.Context()))
			wantCompacted(t, job, "answers", map[string]string{"1": `{"n":4}`})
		})
	}
}

// The tombstone has the timestamp of a replay, long after all event times.
func TestReplayedDeletesCanTakeTheTimeOfTheirPartition(t *testing.T) {
	o := load(t, "job.sql", fmt.Sprintf(versionedCopy, cdcUpserts+", 'weir.time.deletes' = 'partition'")+temporalJoin)
	o.Start = versionsClock
	job, err := offline.Start(o)
	must(t, err)

	for _, v := range []rowVersion{{1, 4, 100}, {2, 1, 200}, {1, -1, 900_000}, {2, 1, 400}} {
		v.send(t, job, cdcUpserts)
	}
	before := askAt(t, job, 1, 199)
	askAt(t, job, 1, 200)
	askAt(t, job, 1, 400)

	must(t, job.Commit(t.Context()))
	wantCompacted(t, job, "answers", map[string]string{before: `{"n":4}`})
	wantCompacted(t, job, "copied", map[string]string{`{"id":2}`: `{"n":1}`})
}

func TestABackfillGetsTheCurrentRows(t *testing.T) {
	script := fmt.Sprintf(versionedCopy, cdcUpserts) + temporalJoin
	o := load(t, "job.sql", script)
	o.Start = versionsClock
	job, err := offline.Start(o)
	must(t, err)
	for _, v := range []rowVersion{{1, 5, 108}, {1, 1, 103}, {2, 1, 108}, {2, 4, 103}, {3, 0, 200}} {
		v.send(t, job, cdcUpserts)
	}
	must(t, job.Commit(t.Context()))

	must(t, job.Restart(load(t, "job.sql", strings.Replace(script, "FROM items;", "FROM items WHERE n > 1;", 1))))
	first := askAt(t, job, 1, 300)

	job.End()
	must(t, job.Commit(t.Context()))
	wantCompacted(t, job, "answers", map[string]string{first: `{"n":5}`})
	wantCompacted(t, job, "copied", map[string]string{`{"id":2}`: `{"n":4}`})
}
