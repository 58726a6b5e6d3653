package sql

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// mergingPair is a job that merges changes and one that does not, with the same script and input.
type mergingPair struct {
	t                *testing.T
	random           *rand.Rand
	merged, unmerged *offline.Job
	logs             []*truthLog
}

// fallibleScript returns a random query. Some rows of its tables fail, and so do some of its
// results.
func fallibleScript(t *testing.T, random *rand.Rand) string {
	query := randomTruthQuery(random, 1+random.IntN(3)).text
	query = tableName.ReplaceAllString(query, oneAmong(random, fallibleCopies...))
	query = fmt.Sprintf("(SELECT a, b, c + 0 / MOD(c, 11) AS c FROM %s)", "("+fmt.Sprintf(groupStep.text, query)+")")
	script := fmt.Sprintf(truthScript, "0", "a", query)
	if random.IntN(3) == 0 {
		script = besideWindows(script)
	}
	script = oneAmong(random, "", "", miniBatch) + script
	t.Log(script)
	return script
}

func startMergingPair(t *testing.T, random *rand.Rand, o offline.Options) *mergingPair {
	o.Groups, o.Partitions = 12, topology.Partitions{"t": 2, "s": 2, "o": 3}
	w := &mergingPair{t: t, random: random}
	var err error
	w.merged, err = offline.Start(o)
	must(t, err)
	o.Unmerged = true
	w.unmerged, err = offline.Start(o)
	must(t, err)

	inputs, _ := o.Graph.Topics()
	for _, topic := range inputs {
		for p := range int32(max(o.Partitions[topic], 1)) {
			w.logs = append(w.logs, &truthLog{topic: topic, partition: p, prefixes: [][]triple{nil}})
		}
	}
	return w
}

func (w *mergingPair) both() []*offline.Job { return []*offline.Job{w.merged, w.unmerged} }

// send gives both jobs a random record. A row of a table is bad once in so many times.
func (w *mergingPair) send(badEvery int) {
	to := oneAmong(w.random, w.logs...)
	row, isTable := to.randomRow(w.random, 0), to.topic != "s"
	if isTable && w.random.IntN(badEvery) == 0 {
		row[2] = -1
	}
	sent := record.Record{Partition: to.partition}
	sent.Key, sent.Value = to.add(row, isTable && w.random.IntN(4) == 0)
	w.t.Logf("%s/%d gets %s=%s", to.topic, to.partition, sent.Key, sent.Value)

	for _, job := range w.both() {
		job.SetClock(job.Now().Add(time.Millisecond))
		sent.Timestamp = job.Now().UnixMilli()
		_, err := job.Append(to.topic, sent)
		must(w.t, err)
	}
}

func (w *mergingPair) wantSameRows() {
	w.t.Helper()
	if got, want := compactedTopic(w.merged, "o"), compactedTopic(w.unmerged, "o"); !maps.Equal(got, want) {
		w.t.Fatalf("the topic has\n%v with merging, and\n%v without", got, want)
	}
}

// mergesNow reports whether a step of the current attempt merges.
func mergesNow(job *offline.Job) bool {
	for i := range job.Plan().Steps {
		if topology.Merges(job.Plan(), i, true) {
			return true
		}
	}
	return false
}

// wantMostlyMerged fails unless at least half of some jobs have merged.
func wantMostlyMerged(t *testing.T, merged []bool) {
	if without := len(slices.DeleteFunc(slices.Clone(merged), func(b bool) bool { return b })); 2*without > len(merged) {
		t.Errorf("%d of %d jobs have merged nothing", without, len(merged))
	}
}

func TestMergingChangesNoRow(t *testing.T) {
	var merged []bool
	eachSeed(t, 100, func(t *testing.T, random *rand.Rand) {
		policy := oneAmong(random, "'drop'", "'dead_letter', 'weir.dead_letter' = 'dead'")
		script := fallibleScript(t, random)
		for _, topic := range []string{"'topic' = 's'", "'topic' = 't'", "'topic' = 'u'"} {
			script = strings.Replace(script, topic, topic+", 'weir.on_error' = "+policy, 1)
		}
		o := load(t, "job.sql", script)
		o.Random, o.Subtasks = random, 1+random.IntN(4)
		w := startMergingPair(t, random, o)
		merged = append(merged, mergesNow(w.merged))

		for range truthRounds {
			for range 1 + random.IntN(12) {
				w.send(6)
				for _, job := range w.both() {
					disturb(t, job, random)
				}
			}
			for _, job := range w.both() {
				must(t, job.Commit(t.Context()))
			}
			w.wantSameRows()

			// The state of either job continues with the other setting.
			next := w.merged.Options()
			next.Subtasks, next.Unmerged = 1+random.IntN(4), random.IntN(4) == 0
			must(t, w.merged.Restart(next))
		}
	})
	wantMostlyMerged(t, merged)
}

// Both jobs have the same schedule, and read each round before one checkpoint. If one table drops its
// errors, they read each record at once. No attempt is repeated then: either the policies differ
// and nothing merges, or all errors are dropped.
func TestMergingChangesNoError(t *testing.T) {
	var merged []bool
	eachSeed(t, 100, func(t *testing.T, random *rand.Rand) {
		script, table := fallibleScript(t, random), oneAmong(random, "t", "u")
		inputs, _ := load(t, "job.sql", script).Graph.Topics()
		drops := slices.Contains(inputs, table) && random.IntN(3) == 0
		if drops { // the other sources keep the policy fail
			option := "'topic' = '" + table + "'"
			script = strings.Replace(script, option, option+", 'weir.on_error' = 'drop'", 1)
			t.Log("on_error is drop for", table)
		}
		o := load(t, "job.sql", script)
		o.Subtasks = 1 + random.IntN(4)
		w := startMergingPair(t, random, o)
		merged = append(merged, mergesNow(w.merged))

		for range 2 * truthRounds {
			for range 1 + random.IntN(12) {
				w.send(20)
				if drops { // the order of the sources decides which policy applies
					must(t, errors.Join(w.merged.Settle(t.Context()), w.unmerged.Settle(t.Context())))
				}
			}
			got, want := w.merged.Commit(t.Context()), w.unmerged.Commit(t.Context())
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("the error is\n%v with merging, and\n%v without", got, want)
			}
			if want != nil {
				return
			}
			w.wantSameRows()
			for _, job := range w.both() { // a repeated attempt begins like this one
				must(t, job.Restart(job.Options()))
			}
		}
	})
	wantMostlyMerged(t, merged)
}

// The fresh job has no rules, so it merges nothing.
func TestRandomEditsWithBadRowsGiveTheRowsOfAnUnmergedJob(t *testing.T) {
	t.Parallel()
	fallible := strings.NewReplacer(
		"balance AS v FROM accounts", "balance + 0 / MOD(balance, 7) AS v FROM accounts",
		"SUM(v) AS v", "SUM(v) + 0 / MOD(SUM(v), 5) AS v",
		"'accounts'", "'accounts', 'weir.on_error' = 'drop'", "'payments'", "'payments', 'weir.on_error' = 'drop'",
		"'owners'", "'owners', 'weir.on_error' = 'drop'",
	)
	for seed := range testrun.Seeds(t, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			job := newBank(t, seed)
			next := func() string { return miniBatch + fallible.Replace(job.randomScript(false)) }
			script := next()
			job.start(script)
			for range 3 {
				job.feed(10)
				job.stumble()
				script = next()
				job.editWithoutWarnings(script)
				job.stumble()

				// An attempt with a backfill does not merge.
				job.commit()
				must(t, job.Restart(job.Options()))
			}
			job.feed(10)
			job.expectRowsOf(rulesOff + strings.TrimPrefix(script, miniBatch))
		})
	}
}
