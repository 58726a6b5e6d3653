package sql

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology/verb"
)

func (j ruleJob) hasLanes() bool { return strings.Contains(fmt.Sprint(j.Shortcuts()), "in_lanes") }

// appendedPairs writes the results (p, q) of a query to a topic without key columns.
func appendedPairs(query string) string {
	return pairStatements("CREATE TABLE o (p INT, q BIGINT) " +
		"WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json'); INSERT INTO o " + query)
}

func wantSameOrder(t *testing.T, job, reference ruleJob) {
	t.Helper()
	byKey := func(j ruleJob) map[string][]string {
		values := map[string][]string{}
		for _, r := range j.Output("o") {
			values[string(r.Key)] = append(values[string(r.Key)], string(r.Value))
		}
		return values
	}
	if got, want := byKey(job), byKey(reference); len(want) == 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestLanesKeepTheRecordsOfEachKafkaKey(t *testing.T) {
	for seed := range testrun.Seeds(t, 10) {
		random := rand.New(rand.NewPCG(seed, 0))
		script := spellOut(random, "[|"+prunesState+"]") + appendedPairs(spellOut(random, pairQueries["key_lookup"][0]))
		plain := startRuleJob(t, rulesOff+script, offline.Options{})
		job := startRuleJob(t, script, offline.Options{Subtasks: 2, Random: random})
		job.pairRounds(seed, 0, 9)

		rescaled := job.Options()
		rescaled.Subtasks = 3
		must(t, job.Restart(rescaled))
		job.pairRounds(seed, 9, 17)
		plain.pairRounds(seed, 0, 17)
		for _, j := range []ruleJob{job, plain} {
			for i := range 60 {
				j.put("s", i%2, fmt.Sprintf(`"k":0,"n":%d,"f":%[1]d,"e":"e%[1]d"`, i/2))
			}
			j.commit(nil)
		}

		wantSameOrder(t, job, plain)
		if !job.hasLanes() {
			t.Errorf("seed %d has the shortcuts %q", seed, job.Shortcuts())
		}
	}
}

func TestLanesContinueFromACheckpointAndFollowAnEdit(t *testing.T) {
	for _, file := range []string{"lanes-1.json", "lanes-2.json"} {
		t.Run(file, func(t *testing.T) { continueLanes(t, "testdata/"+file) })
	}
}

func continueLanes(t *testing.T, path string) {
	script := appendedPairs(pairLookup + "x.e = y.e")
	plain, job := startRuleJob(t, rulesOff+script, offline.Options{}), startRuleJob(t, script, offline.Options{})
	plain.pairRounds(1, 0, 1)
	job.pairRounds(1, 0, 1)
	must(t, job.Restore(storedCheckpoint(t, path, job.Job), job.Options()))

	job.commit(nil)
	job.wantOneCopyInEachSubtask()

	for setting, j := range map[string]ruleJob{"": job, rulesOff: plain} {
		j.pairRounds(1, 1, 9)
		must(t, j.edit(load(t, "job.sql", setting+appendedPairs(pairLookup+"UPPER(x.e) = UPPER(y.e)")).Graph))
		j.commit(nil)
		j.pairRounds(1, 9, 14)
	}
	wantSameOrder(t, job, plain)
	if !job.hasLanes() {
		t.Errorf("the job has the shortcuts %q", job.Shortcuts())
	}
}

func (j ruleJob) wantOneCopyInEachSubtask() {
	j.t.Helper()
	lanes := map[int32]string{}
	for _, entries := range j.State() {
		for _, e := range entries {
			lane, node, _ := verb.SplitKey(e.Key)
			if e.Table != "stored" || node[0] != verb.Right {
				continue
			}
			subtask := j.Plan().Owners[e.Group]
			if other, found := lanes[subtask]; found && other != string(lane) {
				j.t.Fatalf("subtask %d has the table in the lanes %s and %s", subtask, other, lane)
			}
			lanes[subtask] = string(lane)
		}
	}
	if len(lanes) == 0 {
		j.t.Error("no subtask has the table")
	}
}

// wantLookups looks the values e0 to e9 up in all lanes. table has the number of each row's value.
func (j ruleJob) wantLookups(table map[int]int) {
	j.t.Helper()
	var got, want []string
	for id := range 200 {
		j.put("s", id, fmt.Sprintf(`"e":"e%d"`, id%10))
		for n, e := range table {
			if e == id%10 {
				want = append(want, fmt.Sprintf(`{"p":%d,"q":%d}`, id, n))
			}
		}
	}
	before := len(j.Output("o"))
	j.commit(nil)
	for _, r := range j.Output("o")[before:] {
		got = append(got, string(r.Value))
	}
	slices.Sort(got)
	slices.Sort(want)
	wantRuleRows(j.t, got, want)
}

func TestLanesShareATableThroughRescalesWithChangesInFlight(t *testing.T) {
	graph := load(t, "job.sql", appendedPairs(pairLookup+"x.e = y.e")).Graph
	for seed := range testrun.Seeds(t, 12) {
		random, table := rand.New(rand.NewPCG(seed, 0)), map[int]int{}
		job := startRuleGraph(t, offline.Options{Graph: graph, Subtasks: 2, Random: random, Unaligned: true})
		for range 3 {
			for i := range 40 {
				id := random.IntN(30)
				table[id] = random.IntN(10)
				job.put("u", id, fmt.Sprintf(`"n":%d,"e":"e%d"`, id, table[id]))
				if random.IntN(5) == 0 {
					delete(table, id)
					job.put("u", id, "")
				}
				if i%10 == 9 {
					job.crash()
				}
			}
			job.commit(nil)
			job.wantLookups(table)
			job.wantOneCopyInEachSubtask()
		}

		regrouped := job.Options()
		regrouped.Groups, regrouped.Subtasks = 128, 1+random.IntN(9)
		must(t, job.Restart(regrouped))
		job.wantLookups(table)
		job.wantOneCopyInEachSubtask()
	}
}

func TestLanesNeverReturnToAnOlderRowInAReplay(t *testing.T) {
	const versions, keys = 100, 16
	graph := load(t, "job.sql", appendedPairs(pairLookup+"x.e = y.e")).Graph
	for seed := range testrun.Seeds(t, 6) {
		random := rand.New(rand.NewPCG(seed, 0))
		job := startRuleGraph(t, offline.Options{Graph: graph, Subtasks: 3, Random: random, Unaligned: true})
		job.put("u", 1, `"n":0,"e":"a"`)
		job.commit(nil)
		for n := range versions {
			job.put("u", 1, fmt.Sprintf(`"n":%d,"e":"a"`, n))
			for key := range keys {
				job.put("s", key, `"e":"a"`)
			}
			if n%10 == 9 {
				job.crash()
			}
		}
		job.commit(nil)

		var found [keys][]int
		for _, r := range job.Output("o") {
			var result struct{ P, Q int }
			must(t, json.Unmarshal(r.Value, &result))
			found[result.P] = append(found[result.P], result.Q)
		}
		for key, list := range found {
			if len(list) != versions || !slices.IsSorted(list) {
				t.Fatalf("seed %d: key %d has found %v, want %d ascending versions", seed, key, list, versions)
			}
		}
	}
}

func TestLanesLimitOnlyTheMatchesOfARecord(t *testing.T) {
	testrun.Slow(t)
	job := startRuleJob(t, appendedPairs(pairLookup+"x.e = y.e"), offline.Options{})
	for i := range 12_000 {
		job.put("u", i, fmt.Sprintf(`"n":%d,"e":"u%d"`, i, max(i, 10_000)))
	}
	job.commit(nil)
	job.put("s", 1, `"e":"u11999"`)
	job.commit(nil)
	if got := job.Output("o"); len(got) != 1 || string(got[0].Value) != `{"p":1,"q":11999}` {
		t.Errorf("got %v, want the row of the last user", got)
	}

	job.put("s", 2, `"e":"u10000"`)
	var stops interface{ OperatorDecides() bool }
	if err := job.Commit(t.Context()); !errors.As(err, &stops) || !stops.OperatorDecides() {
		t.Errorf("got %v, want an error that prevents a restart", err)
	}
}
