package sql

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// returningJob has a TTL of an hour, and writes the value of a subquery for each row x of s.
type returningJob struct {
	ruleJob
	// behind is true if the job reads all records as a backlog.
	behind bool
}

func returningScript(subquery string) string {
	return strings.Replace(pairStatements("INSERT INTO counted SELECT id, 0, ("+subquery+") FROM s x"), "'0'", "'1 h'", 1)
}

func startReturning(t *testing.T, subquery string, o offline.Options) returningJob {
	job := returningJob{ruleJob: startRuleJob(t, returningScript(subquery), o)}
	job.SetClock(rankingStart)
	job.commit(nil)
	return job
}

// after writes a row some minutes after the last one. Without columns, it writes a tombstone.
func (j returningJob) after(minutes int, topic string, id int, columns string) {
	j.SetClock(j.Now().Add(time.Duration(minutes) * time.Minute))
	r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Timestamp: j.Now().UnixMilli()}
	if columns != "" {
		r.Value = fmt.Appendf(nil, `{"id":%d,%s}`, id, columns)
	}
	_, err := j.Append(topic, r)
	must(j.t, err)
	if !j.behind {
		j.catchUp()
	}
}

func (j returningJob) catchUp() {
	for range 5 {
		must(j.t, j.Settle(j.t.Context()))
		j.Wait(11 * time.Second)
	}
	j.commit(nil)
}

// valueOf returns 0 for NULL.
func (j returningJob) valueOf(id int) int64 {
	var row struct{ N int64 }
	must(j.t, json.Unmarshal([]byte(compactedTopic(j.Job, "counted")[fmt.Sprintf(`{"p":%d,"q":0}`, id)]), &row))
	return row.N
}

func randomlyScheduled(random *rand.Rand) offline.Options {
	return offline.Options{Subtasks: 2, Random: random, Scripted: random.IntN(3) == 0}
}

// Each row has its own digit to the base 4, so a sum shows how often it has counted each row.
func TestASubqueryCountsEachRowOfAStreamOnce(t *testing.T) {
	withSeeds(t, 12, func(t *testing.T, random *rand.Rand) {
		job := startReturning(t, "SELECT SUM(n) FROM s y WHERE y.m <= x.m", randomlyScheduled(random))
		job.behind = !job.Options().Scripted && random.IntN(2) == 0
		var values []int
		var times []time.Time
		for id := range 25 {
			values = append(values, random.IntN(4))
			job.after(1+random.IntN(50), "s", id, fmt.Sprintf(`"m":%d,"n":%d`, values[id], int64(1)<<(2*id)))
			times = append(times, job.Now())
			if !job.behind && id%8 == 7 {
				job.crash()
			}
		}
		job.catchUp()

		for x := range values {
			sum := job.valueOf(x)
			for y := range values {
				count, matches := sum>>(2*y)&3, values[y] <= values[x]
				needed := matches && times[x].Sub(times[y]).Abs() < 59*time.Minute
				if count > 1 || count == 1 && !matches || count == 0 && needed {
					t.Fatalf("row %d counts row %d %d times", x, y, count)
				}
			}
		}
	})
}

func TestASubqueryHasTheCurrentRowsOfATable(t *testing.T) {
	for condition, matches := range map[string]func(id, m int) bool{
		"y.m <= x.m":                func(int, int) bool { return true },
		"y.m <= x.m AND y.k = x.k":  func(int, int) bool { return true },
		"y.m <= x.m AND y.id = x.m": func(id, m int) bool { return id == m },
	} {
		t.Run(condition, func(t *testing.T) {
			withSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
				job := startReturning(t, "SELECT SUM(n) FROM u y WHERE "+condition, randomlyScheduled(random))
				job.followTable(random, matches)
				job.wantStateToEnd()
			})
		})
	}
}

func (j returningJob) followTable(random *rand.Rand, matches func(id, m int) bool) {
	var table [3]struct{ m, n int }
	for x := range 25 {
		id := random.IntN(len(table))
		table[id].m, table[id].n = random.IntN(3), 1+random.IntN(1000)
		columns := fmt.Sprintf(`"k":1,"m":%d,"n":%d`, table[id].m, table[id].n)
		if random.IntN(4) == 0 {
			table[id].n, columns = 0, ""
		}
		j.after(1+random.IntN(35), "u", id, columns)
		if x%8 == 7 {
			j.crash()
		}

		m, want := random.IntN(3), 0
		j.after(1+random.IntN(35), "s", x, fmt.Sprintf(`"k":1,"m":%d`, m))
		for id, y := range table {
			if y.m <= m && matches(id, m) {
				want += y.n
			}
		}
		if got := j.valueOf(x); got != int64(want) {
			j.t.Fatalf("row %d has the sum %d, want %d", x, got, want)
		}
	}
}

// wantStateToEnd keeps changing the table, which must keep no pair and no sum in the state.
func (j returningJob) wantStateToEnd() {
	for i := range 10 {
		j.after(15, "u", i%3, fmt.Sprintf(`"k":1,"m":%d,"n":%d`, i%2*9, i))
		j.after(15, "s", 100+i, `"k":1,"m":-1`)
	}
	for _, step := range []string{"counted-y-join-y.rows", "counted-y-group.rows"} {
		if left := j.entriesIn(step, "rows"); left > 0 {
			j.t.Errorf("%s still has %d rows", step, left)
		}
	}
	if left := j.entriesIn("counted-y-join-y", "stale"); left > 0 {
		j.t.Errorf("%d lists of stale pairs remain", left)
	}
}

func (j returningJob) entriesIn(step, table string) (count int) {
	for _, e := range j.State()[step] {
		if e.Table == table {
			count++
		}
	}
	return count
}

// The deleted rows have more results than one call emits.
func TestAValueOfASubqueryReturnsAfterManyDeletions(t *testing.T) {
	const rows = 5000
	job := startReturning(t, "SELECT COUNT(*) FROM u y WHERE y.m <= x.m AND y.k = x.k", offline.Options{})
	writer := returningJob{job.ruleJob, true}
	job.after(0, "s", 1, `"k":1,"m":5`)
	for id := range rows {
		writer.after(0, "u", id, `"k":1,"m":1`)
	}
	job.after(70, "s", 2, `"k":2,"m":5`)
	for id := range rows - 1 {
		writer.after(0, "u", id, "")
	}
	job.catchUp()
	if job.entriesIn("counted-y-join-y", "stale") == 0 || job.entriesIn("counted-y-join-y.rows", "rows") != rows {
		t.Error("the value does not rest")
	}

	job.after(1, "s", 3, `"k":1,"m":5`)
	if first, again := job.valueOf(1), job.valueOf(3); first != rows || again != 1 {
		t.Errorf("the counts are %d and %d", first, again)
	}
}

// The releases compile the same steps, without left_rest.
func TestASubqueryOfAReleaseCountsEachRowOnce(t *testing.T) {
	for _, condition := range []string{"y.m <= x.m", "y.m <= x.m AND y.id = x.m"} {
		script := returningScript("SELECT SUM(n) FROM u y WHERE " + condition)
		c, err := config.ParseWith("job.sql", []byte(script), goFunctions(t))
		must(t, err)
		for i := range c.Spec.Operators {
			o := &c.Spec.Operators[i]
			o.Args = slices.DeleteFunc(o.Args, func(a verb.Arg) bool { return a.Name == "left_rest" })
		}
		released, faults := topology.Compile(c.Spec)
		if faults != nil || strings.Contains(released.Blueprint().Text(), "left_rest") {
			t.Fatalf("the option remains, with the faults %v", faults)
		}

		job := returningJob{ruleJob: startRuleGraph(t, offline.Options{Graph: released})}
		job.SetClock(rankingStart)
		job.after(0, "s", 1, `"m":5`)
		job.after(50, "u", 5, `"m":1,"n":10`)

		must(t, job.edit(load(t, "job.sql", script).Graph))
		job.after(20, "s", 2, `"m":5`)
		if got := job.valueOf(2); got != 10 {
			t.Errorf("%s: the sum is %d", condition, got)
		}
	}
}

func TestASubqueryRanksEachRowOnce(t *testing.T) {
	job := startReturning(t, "SELECT n FROM u y WHERE y.m <= x.m ORDER BY n LIMIT 1 OFFSET 1", offline.Options{})
	job.after(0, "u", 1, `"m":1,"n":10`)
	job.after(1, "s", 1, `"m":5`)
	job.after(50, "u", 2, `"m":1,"n":20`)
	job.after(20, "s", 2, `"m":5`)
	if got := job.valueOf(2); got != 20 {
		t.Errorf("the second row is %d", got)
	}
}

// The row changes from 10 to 12 and then expires, both while the value rests.
func TestASubqueryKeepsNoFormerVersionOfAnExpiredRow(t *testing.T) {
	const sums = "(SELECT /*+ STATE_TTL('z' = '10 min') */ m, SUM(n) n FROM z GROUP BY m)"
	job := startReturning(t, "SELECT SUM(n) FROM "+sums+" y WHERE y.m <= x.m", offline.Options{})
	job.after(0, "s", 1, `"m":5`)
	job.after(55, "z", 1, `"m":1,"n":10`)
	job.after(5, "s", 2, `"m":0`)
	job.after(0, "z", 2, `"m":1,"n":2`)
	job.after(15, "z", 3, `"m":9,"n":1`)
	job.after(5, "s", 3, `"m":5`)
	if first, again := job.valueOf(1), job.valueOf(3); first != 10 || again != 0 {
		t.Errorf("the sums are %d and %d", first, again)
	}
}

// The value becomes final after one hour, and its rest ends after two.
func TestASubqueryFollowsAChangeAtEachEndOfARest(t *testing.T) {
	offsets := []time.Duration{-time.Millisecond, 0, time.Millisecond, 2 * time.Millisecond, time.Second, time.Minute}
	withSeeds(t, 24, func(t *testing.T, random *rand.Rand) {
		subquery := spellOut(random, "SELECT SUM(n) FROM u y WHERE y.m <= x.m [|AND y.k = x.k|AND y.id = x.m]")
		job := startReturning(t, subquery, randomlyScheduled(random))
		for x, offset := range offsets {
			job.after(200, "u", 5, `"k":1,"m":1,"n":10`)
			began := job.Now()
			job.after(0, "s", x, `"k":1,"m":5`)
			job.SetClock(began.Add(time.Duration(1+random.IntN(2))*time.Hour + offset))
			returningJob{job.ruleJob, true}.after(0, "s", 20, `"k":2,"m":-1`)
			must(t, job.Step(t.Context(), random.IntN(30)))

			want, columns := int64(12), `"k":1,"m":1,"n":12`
			if random.IntN(3) == 0 {
				want, columns = 0, ""
			}
			job.after(0, "u", 5, columns)
			job.after([]int{0, 30, 59, 60}[random.IntN(4)], "s", 10+x, `"k":1,"m":5`)
			if got := job.valueOf(10 + x); got != want {
				t.Fatalf("%s: the sum is %d after a change at %v, want %d", subquery, got, offset, want)
			}
		}
	})
}

func TestTheValuesOfASubqueryLeaveNoState(t *testing.T) {
	for _, condition := range []string{"", "AND y.k = x.k", "AND y.id = x.m"} {
		job := startReturning(t, "SELECT SUM(n) FROM u y WHERE y.m <= x.m "+condition, offline.Options{})
		var sizes [3]int
		for round := range sizes {
			for id := 10 * round; id < 10*round+10; id++ {
				row := fmt.Sprintf(`"k":%d,"m":%[1]d,"n":1`, id)
				job.after(1, "u", id, row)
				job.after(1, "s", id, row)
				job.after(70, "s", 1000, `"k":-1,"m":-1`)
				job.after(1, "u", id, "")
			}
			for range 4 {
				job.after(200, "u", 1000, `"k":-2,"m":1000`)
				job.after(0, "s", 1000, `"k":-1,"m":-1`)
			}
			for step, entries := range job.State() {
				if strings.HasPrefix(step, "counted") {
					sizes[round] += len(entries)
				}
			}
		}
		if sizes[0] == 0 || sizes[2] > sizes[0] {
			t.Errorf("%q: the state has %v entries", condition, sizes)
		}
	}
}
