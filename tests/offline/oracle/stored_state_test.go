package oracle

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// storedPipeline has every kind of state that event time, windows, joins and tables bring.
const storedPipeline = `
x-all: &all {n: count(), s: sum(v), f: sum(v / 10), m: sum(decimal(v)), mean: avg(v), lo: min(v), hi: max(id), one: first(v), end: last(id),
  d: count_distinct(v), about: approx_distinct(v), p: 'percentile(v, 50)', sd: stddev(v), list: 'collect(v, 3)'}
x-select: &select {l: left.id, r: right.id}
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 500ms, idle: never}, on_late: drop, on_error: drop}
  live: {topic: live, format: json, time: {from: t, disorder: 500ms, idle: never}, table: true, on_error: drop}
operators:
  running: {from: a, key: key, aggregate: *all, ttl: 2s, table: true}
  unique: {from: a, key: g, deduplicate: {within: 1s}}
  tumbling: {from: a, key: key, window: {size: 4s}, aggregate: {n: count()}}
  hopping: {from: a, key: key, window: {size: 3s, every: 1s}, aggregate: *all}
  daily: {from: a, key: key, window: {size: 1d, zone: Europe/Berlin}, aggregate: {n: count()}}
  sessions: {from: a, key: key, window: {gap: 1s}, aggregate: {s: sum(v)}}
  provisional: {from: a, key: key, window: {size: 4s}, aggregate: {s: sum(v)}, emit: every_update}
  best: {from: a, key: key, top: {n: 3, by: [v desc]}}
  best_of_window: {from: a, key: key, window: {size: 3s, every: 1s}, top: {n: 1, by: [v desc]}}
  best_of_table: {from: live, key: g, top: {n: 1, by: [v desc]}}
  rekeyed: {from: live, key: g % 2, last_row: true}
  rekeyed_by_top: {from: live, key: g % 2, top: {n: 1, by: ["1"], latest: true}}
  totals:
    from: live
    key: g
    aggregate: {n: count(), s: sum(v), f: avg(v / 10), lo: min(v), d: count_distinct(v), p: 'percentile(v, 50)', sd: stddev(v)}
  paired: {from: a, key: key, join: {with: a, key: g, type: full, between: [1ms, 1s], select: *select}}
  looked_up: {from: a, key: g, join: {with: live, at: as_of, select: *select}}
  primary: {from: live, key: key, join: {with: totals, select: {l: left.id, r: right.n}}}
  foreign: {from: live, key: g, join: {with: live, type: left, select: *select}}
  unique_at_once: {from: a, key: '"all"', order: arrival, deduplicate: {within: 200ms}}
  counted_at_once: {from: a, key: '"all"', order: arrival, aggregate: {n: count()}}
  in_sequence: {from: counted_at_once, key: key, aggregate: {n: last(n)}}
  unmatched: {from: a, key: id, join: {with: a, key: g, type: left, between: [0s, 2s], select: *select}}
  in_origin_order: {from: unmatched, key: '"all"', aggregate: {l: last(l)}}
  logged: {from: a, key: '"all"', join: {with: a, key: '"all"', between: [-4s, 1s], select: *select}}
  shared: {from: a, key: key, aggregate: {all: count_distinct(v), some: 'count_distinct(g > 0 ? v : nil)', g: count_distinct(g)}}
sinks:
`

var storedSinks = []string{
	"running", "unique", "tumbling", "hopping", "daily", "sessions", "provisional", "best",
	"best_of_window", "best_of_table",
	"totals", "paired", "looked_up", "primary", "foreign", "unique_at_once", "in_sequence", "in_origin_order",
	"logged", "shared", "rekeyed", "rekeyed_by_top",
}

// storedRecord is an input record. Each topic has one partition.
type storedRecord struct {
	Topic, Key string
	Value      json.RawMessage `json:",omitempty"`
}

// storedRun is a checkpoint in the middle of Input, and the results that follow it, by topic.
type storedRun struct {
	Pipeline   string
	Input      []storedRecord
	Checkpoint offline.Saved
	Output     map[string]rows
}

func (s *storedRun) start(t *testing.T, input []storedRecord) *offline.Job {
	t.Helper()
	// The releases that wrote the stored results had no other rule for deletes.
	pipeline := strings.ReplaceAll(s.Pipeline, "idle: never}", "idle: never, deletes: partition}")
	job, err := offline.Start(offline.Options{
		Graph: compile(t, pipeline), Groups: 2, Start: wallClock, Partitions: topology.Partitions{},
	})
	must(t, err)
	for _, r := range input {
		_, err := job.Append(r.Topic, record.Record{Key: []byte(r.Key), Value: r.Value, Timestamp: wallClock.UnixMilli()})
		must(t, err)
	}
	return job
}

// newStoredRun takes the checkpoint in one run, and the results from another one without a restore.
func newStoredRun(t *testing.T, pipeline string, sinks []string) *storedRun {
	s, random := &storedRun{Pipeline: pipeline, Output: map[string]rows{}}, rand.New(rand.NewPCG(1, 28))
	for _, name := range sinks {
		s.Pipeline += "  to_" + name + ": {from: " + name + ", topic: " + name + "}\n"
	}
	for i := range 48 {
		e := event{source: []string{"a", "live"}[i%2], offset: i / 2, key: string(rune('0' + random.IntN(3)))}
		if i%2 == 0 || i%5 != 4 {
			e.fields = map[string]any{
				"id": e.id(), "t": 1e6 + 150*i - 100*random.IntN(8), "v": random.IntN(9), "g": random.IntN(3),
			}
		}
		s.Input = append(s.Input, storedRecord{e.source, e.key, e.value()})
	}
	half, whole := s.start(t, s.Input[:30]), s.start(t, s.Input)
	whole.End()
	must(t, half.Commit(t.Context()))
	must(t, whole.Commit(t.Context()))
	var err error
	s.Checkpoint, err = half.Save()
	must(t, err)
	for _, topic := range sinks {
		s.Output[topic] = wholeRecords(whole, topic, true)
		for key, before := range wholeRecords(half, topic, true) {
			s.Output[topic][key] = slices.Delete(s.Output[topic][key], 0, len(before))
		}
	}
	return s
}

// The files stand for the state of users, so they are never rewritten. A new form of state gets a
// further file, which WEIR_WRITE_STATE=testdata/state-N.json writes.
//
// The release 049076b wrote state-049076b.json. Its checkpoint lies between records of one millisecond
// that wait behind a join, and has a row with an infinite number in a top over a table.
func TestStoredStateContinues(t *testing.T) {
	if path := os.Getenv("WEIR_WRITE_STATE"); path != "" {
		text, err := json.Marshal(newStoredRun(t, storedPipeline, storedSinks))
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}
	for _, path := range []string{
		"testdata/state-1.json", "testdata/state-2.json", "testdata/state-3.json", "testdata/state-4.json",
		"testdata/state-049076b.json", "testdata/state-last-row.json",
	} {
		text, err := os.ReadFile(path)
		must(t, err)
		var s storedRun
		must(t, json.Unmarshal(text, &s))
		for _, groups := range []int{s.Checkpoint.Groups, 5} {
			job := s.start(t, s.Input)
			o := job.Options()
			o.Subtasks, o.Groups = 2, groups
			must(t, job.Restore(s.Checkpoint, o))
			job.End()
			must(t, job.Commit(t.Context()))
			for topic, want := range s.Output {
				got := wholeRecords(job, topic, true)
				if topic == "running" { // the files are from when this sum was rounded after each record
					got, want = withShortSums(got), withShortSums(want)
				}
				expect(t, topic, got, want)
			}
		}
	}
}

// withShortSums rounds the field f to 14 digits.
func withShortSums(all rows) rows {
	short, field := rows{}, regexp.MustCompile(`"f\\?":[\d.]+`)
	for key, values := range all {
		for _, value := range values {
			short[key] = append(short[key], field.ReplaceAllStringFunc(value, func(text string) string {
				name, digits, _ := strings.Cut(text, ":")
				sum, _ := strconv.ParseFloat(digits, 64)
				return fmt.Sprintf("%s:%.14g", name, sum)
			}))
		}
	}
	return short
}
