//go:build integration

package sql

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/topology"
)

const randomTables = `
SET 'table.exec.state.ttl' = '0';
CREATE TABLE events (a INT, b BIGINT, t STRING, d DECIMAL(8,2), items ARRAY<ROW<n INT>>)
  WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json');
CREATE TABLE timed (id INT, a INT, b BIGINT, t STRING, d DECIMAL(8,2), ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'timed', 'format' = 'json');
CREATE TABLE latest (id INT PRIMARY KEY NOT ENFORCED, a INT, b BIGINT, t STRING, d DECIMAL(8,2), items ARRAY<ROW<n INT>>)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'latest', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE loaded (id INT PRIMARY KEY NOT ENFORCED, a INT, b BIGINT, t STRING, d DECIMAL(8,2))
  WITH ('connector' = 'upsert-kafka', 'topic' = 'loaded', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE versions (id INT PRIMARY KEY NOT ENFORCED, a INT, b BIGINT, t STRING, d DECIMAL(8,2), seq TIMESTAMP(3), WATERMARK FOR seq AS seq)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'versions', 'key.format' = 'json', 'value.format' = 'json');
`

type randomCase struct {
	Changes []change
	// Queries are for SQLite: that of weir sql --final, and that of a job.
	Queries [2]string

	script string
	random *rand.Rand
}

func TestRandomQueriesAgreeWithSQLite(t *testing.T) { agreeWithSQLite(t, 200, casesOf(randomQuery)) }

// casesOf gives each generated query its input and its order.
func casesOf(generate func(*rand.Rand) (weir, sqlite string)) func(*rand.Rand) randomCase {
	return func(random *rand.Rand) randomCase {
		weir, sqlite := generate(random)
		if random.IntN(4) == 0 {
			weir += "; SET 'weir.order' = 'time'"
			sqlite = inTimeOrder.Replace(sqlite)
		}
		queries := [2]string{sqlite, strings.ReplaceAll(sqlite, global, "AND COUNT(*) > 0")}
		return randomCase{randomChanges(random), queries, weir, random}
	}
}

// agreeWithSQLite compares count cases, or as many as WEIR_SEEDS says.
func agreeWithSQLite(t *testing.T, count int, generate func(*rand.Rand) randomCase) {
	first := int(testrun.Number(t, "WEIR_SEED", 0))
	cases := make([]randomCase, testrun.Seeds(t, uint64(count)))
	for i := range cases {
		cases[i] = generate(rand.New(rand.NewPCG(uint64(first+i), 0)))
	}
	withRows := 0
	for i, want := range askSQLite(t, cases) {
		withRows += min(len(want[1]), 1)
		t.Run(fmt.Sprint(first+i), func(t *testing.T) {
			t.Log(cases[i].script)
			sameRows(t, "files", cases[i].onFiles(t), want[0])
			sameRows(t, "a job", cases[i].asJob(t), want[1])
		})
	}
	if withRows < len(cases)/2 {
		t.Errorf("only %d of %d queries have rows", withRows, len(cases))
	}
}

func askSQLite(t *testing.T, cases []randomCase) (answers [][2][]json.RawMessage) {
	input, err := json.Marshal(cases)
	must(t, err)
	python := exec.CommandContext(t.Context(), "python3", "testdata/sqlite.py")
	python.Stdin, python.Stderr = bytes.NewReader(input), t.Output()
	output, err := python.Output()
	must(t, err)
	must(t, json.Unmarshal(output, &answers))
	return answers
}

func sameRows(t *testing.T, how string, got, want []json.RawMessage) {
	sorted := func(rows []json.RawMessage) string {
		var lines []string
		for _, r := range rows {
			var columns map[string]any
			if json.Unmarshal(r, &columns) == nil {
				r, _ = json.Marshal(columns)
			}
			lines = append(lines, string(r))
		}
		slices.Sort(lines)
		return strings.Join(lines, "\n")
	}
	if sorted(got) != sorted(want) {
		t.Errorf("the rows from %s:\n%s\nfrom the oracle:\n%s", how, sorted(got), sorted(want))
	}
}

func (c change) value() []byte {
	if c.Deleted {
		return nil
	}
	members := map[string]any{"id": c.ID, "ts": c.TS, "a": c.A, "b": c.B, "t": c.T, "seq": c.Seq}
	if c.Items != nil {
		members["items"] = json.RawMessage(*c.Items)
	}
	if c.Cents != nil {
		members["d"] = float64(*c.Cents) / 100
	}
	text, _ := json.Marshal(members)
	return text
}

func (c randomCase) onFiles(t *testing.T) (rows []json.RawMessage) {
	var all, latest string
	for i, each := range c.Changes {
		all += string(each.value()) + "\n"
		if !slices.ContainsFunc(c.Changes[i:], func(later change) bool { return later.ID == each.ID && later.Deleted }) {
			latest += string(each.value()) + "\n"
		}
	}
	files := map[string]string{"events": all, "timed": all, "latest": latest, "loaded": latest, "versions": all}
	for line := range strings.Lines(ask(t, randomTables+c.script, files,
		query.Options{Final: true, JSON: true, Warn: quiet})) {
		rows = append(rows, json.RawMessage(line))
	}
	return rows
}

// asJob runs the file of EXPLAIN on three partitions, with a random schedule, crashes and rescaling.
// A third of the jobs use mini-batches.
func (c randomCase) asJob(t *testing.T) (rows []json.RawMessage) {
	tables := randomTables
	if c.random.IntN(3) == 0 {
		tables += miniBatch
		t.Log(miniBatch)
	}

	o := load(t, "job.yaml", ask(t, tables+"EXPLAIN "+c.script, nil, query.Options{Warn: quiet}))
	o.Partitions, o.Subtasks, o.Random =
		topology.Partitions{"events": 3, "timed": 3, "latest": 3, "loaded": 3, "versions": 3}, 2, c.random
	o.Start, o.Unaligned = time.Unix(60, 0), c.random.IntN(2) == 0
	job, err := offline.Start(o)
	must(t, err)
	topics, _ := o.Graph.Topics()
	write := func(each change, to ...string) {
		r := record.Record{
			Partition: int32(each.ID % 3), Key: fmt.Appendf(nil, `{"id": %d}`, each.ID), Value: each.value(), Timestamp: 1,
		}
		for _, topic := range to {
			if slices.Contains(topics, topic) && !(each.Deleted && topic == "versions") {
				_, err := job.Append(topic, r)
				must(t, err)
			}
		}
	}
	for _, each := range c.Changes {
		write(each, "loaded")
	}
	must(t, job.Restart(o)) // a lookup waits for the rows that its table has at the start
	for _, each := range c.Changes {
		write(each, "events", "timed", "latest", "versions")
		must(t, job.Step(t.Context(), c.random.IntN(8)))
		switch c.random.IntN(10) {
		case 0:
			job.Trigger()
		case 1:
			must(t, job.Checkpoint(t.Context()))
		case 2:
			o.Subtasks = 1 + c.random.IntN(3)
			must(t, job.Restart(o))
		}
	}
	job.End()
	must(t, job.Commit(t.Context()))
	written, isTable := job.Output(lower.ResultTopic), o.Graph.Sinks[0].Inputs[0].Shape.Table
	isTable = isTable || strings.Contains(c.script, "STATE_TTL") // rows that expire are written as a stream of upserts
	for i, r := range written {
		replaced := slices.ContainsFunc(written[i+1:],
			func(later record.Record) bool { return bytes.Equal(later.Key, r.Key) })
		if !isTable || !replaced && r.Value != nil {
			rows = append(rows, r.Value)
		}
	}
	return rows
}
