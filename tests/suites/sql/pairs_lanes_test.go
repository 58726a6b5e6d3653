package sql

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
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
	script := appendedPairs(pairLookup + "x.e = y.e")
	plain, job := startRuleJob(t, rulesOff+script, offline.Options{}), startRuleJob(t, script, offline.Options{})
	plain.pairRounds(1, 0, 1)
	job.pairRounds(1, 0, 1)
	must(t, job.Restore(storedCheckpoint(t, "testdata/lanes-1.json", job.Job), job.Options()))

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
