package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// truthScript takes a TTL, a PRIMARY KEY and what follows FROM.
const truthScript = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '%s';
CREATE TABLE t (a BIGINT PRIMARY KEY, b BIGINT, c BIGINT) WITH ('topic' = 't', ` + cdcUpserts + `);
CREATE TABLE u (a BIGINT PRIMARY KEY, b BIGINT, c BIGINT) WITH ('topic' = 'u', ` + cdcUpserts + `);
CREATE TABLE s (a BIGINT, b BIGINT, c BIGINT) WITH ('topic' = 's', 'connector' = 'kafka', 'format' = 'json');
CREATE TABLE o (a BIGINT, b BIGINT, c BIGINT, PRIMARY KEY (%s)) WITH ('topic' = 'o', ` + cdcUpserts + `);
INSERT INTO o SELECT a, b, c FROM %s;`

// truthRun feeds a job in rounds. Each record that a round commits must be true for prefixes that end
// within the round, so not even a tombstone is true by default.
type truthRun struct {
	*offline.Job
	t      *testing.T
	random *rand.Rand
	query  truthQuery
	key    string
	logs   []*truthLog
	// checked counts the records of the former rounds.
	checked int
	// sendsBadRows is true if a row of a table may follow a version on which the query fails.
	sendsBadRows bool
	// soundTopic, unless it is empty, gets no such versions.
	soundTopic string
	// repeatsTimes, unless it is nil, has the last timestamp of each partition. A record then often has
	// that time again, although a quiet period has released it.
	repeatsTimes map[*truthLog]int64
}

func startTruthRun(t *testing.T, random *rand.Rand, ttl, key string, query truthQuery) *truthRun {
	t.Logf("the TTL is %s, and the key is (%s) for %s", ttl, key, query.text)
	return startTruthScript(t, random, fmt.Sprintf(truthScript, ttl, key, query.text), key, query)
}

func startTruthScript(t *testing.T, random *rand.Rand, script, key string, query truthQuery) *truthRun {
	o := load(t, "job.sql", script)
	o.Random, o.Subtasks, o.Groups = random, 1+random.IntN(4), 12
	o.Partitions = topology.Partitions{"t": 2, "u": 1, "s": 1 + random.IntN(2), "o": 1 + random.IntN(4)}
	job, err := offline.Start(o)
	must(t, err)

	r := &truthRun{Job: job, t: t, random: random, query: query, key: key}
	inputs, _ := o.Graph.Topics()
	for _, topic := range inputs {
		for p := range int32(o.Partitions[topic]) {
			r.logs = append(r.logs, &truthLog{topic: topic, partition: p, prefixes: [][]triple{nil}})
		}
	}
	return r
}

func startRandomTruthRun(t *testing.T, random *rand.Rand) *truthRun {
	return startEditedTruthRun(t, random, func(query string) string { return query })
}

// startEditedTruthRun takes an edit of the query that changes none of its rows.
func startEditedTruthRun(t *testing.T, random *rand.Rand, edit func(query string) string) *truthRun {
	ttl, key := []string{"0", "0", "1 d"}[random.IntN(3)], []string{"a", "a", "b, a", "c, b, a"}[random.IntN(4)]
	query := randomTruthQuery(random, 1+random.IntN(3))
	query.text = edit(query.text)
	return startTruthRun(t, random, ttl, key, query)
}

// fallibleCopies have the rows of the table $0, but fail on one whose c is -1.
var fallibleCopies = []string{
	"(SELECT a, b, c * (c + 1) / (c + 1) AS c FROM $0)", "(SELECT a, b, c FROM $0 WHERE 1 / (c + 1) >= 0)",
}

var tableName = regexp.MustCompile(`\b[tu]\b`)

// sendCorrected sends a bad version of a row and then the row, with no checkpoint in between. The
// prefix that ends at the bad version has no result.
func (r *truthRun) sendCorrected(to *truthLog, row triple) {
	must(r.t, r.Commit(r.t.Context()))
	r.send(to, triple{row[0], row[1], -1}, false)
	to.prefixes = to.prefixes[:len(to.prefixes)-1]
	must(r.t, r.Step(r.t.Context(), r.random.IntN(40)))
	r.send(to, row, false)
	must(r.t, r.Commit(r.t.Context()))
}

// send appends a row to a stream, or sets or deletes it in a table.
func (r *truthRun) send(to *truthLog, row triple, deletes bool) {
	r.SetClock(r.Now().Add(time.Millisecond))
	sent := record.Record{Partition: to.partition, Timestamp: r.Now().UnixMilli()}
	if r.repeatsTimes != nil {
		if last, found := r.repeatsTimes[to]; found && r.random.IntN(3) > 0 {
			sent.Timestamp = last
		}
		r.repeatsTimes[to] = sent.Timestamp
	}
	sent.Key, sent.Value = to.add(row, deletes)

	r.t.Logf("%s/%d gets %s=%s", to.topic, to.partition, sent.Key, sent.Value)
	_, err := r.Append(to.topic, sent)
	must(r.t, err)
}

// round sends rows whose a and b begin at least, and returns the result of endRound.
func (r *truthRun) round(least int) []string {
	for range 1 + r.random.IntN(6) {
		to := r.logs[r.random.IntN(len(r.logs))]
		row := to.randomRow(r.random, least)
		if r.sendsBadRows && to.topic != "s" && to.topic != r.soundTopic && r.random.IntN(3) == 0 {
			r.sendCorrected(to, row)
			continue
		}
		r.send(to, row, to.topic != "s" && r.random.IntN(4) == 0)
		r.disturb()
	}
	return r.endRound()
}

func (r *truthRun) disturb() {
	if r.random.IntN(3) == 0 {
		r.Trigger()
	}
	must(r.t, r.Step(r.t.Context(), r.random.IntN(12)))
	disturb(r.t, r.Job, r.random)
}

func noticesOf(job *offline.Job, cause notice.Cause) (count int64) {
	for subtask := range job.Plan().Subtasks {
		for _, r := range job.Stats(subtask).Notices.Read() {
			if r.Cause == cause {
				count += r.Count
			}
		}
	}
	return count
}

// results returns the rows of each key, for each combination of prefixes. That of the whole input is last.
func (r *truthRun) results() (all []map[string][]string) {
	eachPrefix(r.logs, map[string][]triple{}, func(inputs map[string][]triple) {
		result := map[string][]string{}
		for _, row := range r.query.rows(inputs) {
			key := row.object(r.key)
			result[key] = append(result[key], row.object(allColumns))
		}
		all = append(all, result)
	})
	return all
}

func (r *truthRun) commit() {
	must(r.t, r.Commit(r.t.Context()))
	for i := 0; r.repeatsTimes != nil && i < 8; i++ { // the parts of a change leave their steps at different times
		r.Wait(2 * time.Second)
		must(r.t, r.Settle(r.t.Context()))
		if r.random.IntN(2) == 0 {
			must(r.t, r.Checkpoint(r.t.Context()))
			disturb(r.t, r.Job, r.random)
		}
	}
	for range 12 { // each step that sorts measures its own quiet period
		// Rows are held for a limited time, during which the coordinator skips no checkpoint.
		for i := 0; r.HasInFlight() && i < 10; i++ {
			r.Wait(time.Second)
			must(r.t, r.Commit(r.t.Context()))
		}
		r.Wait(10 * time.Second)
		must(r.t, r.Settle(r.t.Context()))
	}
	must(r.t, r.Commit(r.t.Context()))
}

// endRound commits all input, checks the final rows, and returns the new records that were never true.
func (r *truthRun) endRound() (untrue []string) {
	r.commit()
	results := r.results()
	if got, want := compactedTopic(r.Job, "o"), results[len(results)-1]; !maps.EqualFunc(want, got, slices.Contains) {
		r.t.Fatalf("the topic has\n%v, want\n%v", got, want)
	}

	for _, written := range r.Output("o")[r.checked:] {
		isTrueIn := func(result map[string][]string) bool {
			rows := result[string(written.Key)]
			return written.Value == nil && rows == nil || slices.Contains(rows, string(written.Value))
		}
		if !slices.ContainsFunc(results, isTrueIn) {
			untrue = append(untrue, fmt.Sprintf("%s=%s", written.Key, written.Value))
		}
	}

	r.checked = len(r.Output("o"))
	for _, l := range r.logs {
		l.prefixes = [][]triple{l.rows()}
	}
	return untrue
}

func wantOnlyTrueRecords(t *testing.T, untrue []string) {
	t.Helper()
	if untrue != nil {
		t.Fatalf("no prefix of the input gives %v", untrue)
	}
}

const truthRounds = 6

func TestEveryCommittedRecordWasTrue(t *testing.T) {
	eachSeed(t, 120, func(t *testing.T, random *rand.Rand) {
		r := startRandomTruthRun(t, random)
		for range truthRounds {
			wantOnlyTrueRecords(t, r.round(0))
		}
	})

	t.Run("bad rows", func(t *testing.T) {
		eachSeed(t, 60, func(t *testing.T, random *rand.Rand) {
			r := startEditedTruthRun(t, random, func(query string) string {
				return tableName.ReplaceAllString(query, fallibleCopies[random.IntN(len(fallibleCopies))])
			})
			r.sendsBadRows = true
			for range truthRounds {
				wantOnlyTrueRecords(t, r.round(0))
			}
		})
	})
}

// The times ascend, so a prefix in the order of time is also one of each partition. A tombstone only
// repeats the time of its partition, which a quiet period may have released.
func TestEveryCommittedRecordWasTrueInTheOrderOfTime(t *testing.T) {
	for seed := range testrun.Seeds(t, 30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 4))
			r := startSortedTruthRun(t, random, randomTruthQuery(random, 1+random.IntN(3)))
			for range truthRounds {
				wantOnlyTrueRecords(t, r.round(0))
			}
		})
	}
}

// Each query has two paths for one record, which pass different steps that sort. Those steps raise
// the due times, which must not change the order of two changes of a row either.
func TestEveryCommittedRecordWasTrueAfterAQuietPeriod(t *testing.T) {
	s, table := truthInput("s"), truthInput("t")
	sums := groupStep.over(table, s)
	queries := []truthQuery{
		groupStep.over(unionStep.over(sums, table), s), groupStep.over(enrichStep.over(table, sums), s),
		groupStep.over(enrichStep.over(s, groupStep.over(s, s)), s), enrichStep.over(table, groupStep.over(sums, s)),
	}

	eachSeed(t, 40, func(t *testing.T, random *rand.Rand) {
		r := startSortedTruthRun(t, random, queries[random.IntN(len(queries))])
		r.repeatsTimes = map[*truthLog]int64{}
		for range truthRounds {
			wantOnlyTrueRecords(t, r.round(0))
		}

		o := r.Options()
		o.Expires = true
		must(t, r.Restart(o))
		for range truthRounds {
			wantOnlyTrueRecords(t, r.round(0))
		}
	})
}

// startSortedTruthRun runs a query in the order of time.
func startSortedTruthRun(t *testing.T, random *rand.Rand, query truthQuery) *truthRun {
	const timed = "c BIGINT, ts TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR ts AS ts) WITH"
	script := "SET 'weir.order' = 'time'; SET 'table.exec.source.idle-timeout' = '10 s';" +
		strings.ReplaceAll(truthScript, "c BIGINT) WITH", timed)

	t.Log(query.text)
	return startTruthScript(t, random, fmt.Sprintf(script, "0", "a", query.text), "a", query)
}

// The keys of different days are disjoint, so their expiry does not change the result.
func TestEveryCommittedRecordWasTrueWhileKeysExpire(t *testing.T) {
	s := truthInput("s")
	legs, sums := legsStep.over(s, s), groupStep.over(s, s)
	queries := []truthQuery{
		groupStep.over(legs, s), havingStep.over(legs, s), rankStep.over(sums, s),
		groupStep.over(enrichStep.over(s, sums), s), havingStep.over(antiStep.over(s, s), s),
	}

	eachSeed(t, 20, func(t *testing.T, random *rand.Rand) {
		r := startTruthRun(t, random, "1 h", "a", queries[random.IntN(len(queries))])
		for day := range 3 {
			wantOnlyTrueRecords(t, r.round(10*day))
			wantOnlyTrueRecords(t, r.round(10*day))
			r.SetClock(r.Now().Add(24 * time.Hour))
		}
	})
}

// One row of u joins more rows than a join emits at a time.
func TestEveryCommittedRecordWasTrueBehindAFanOut(t *testing.T) {
	testrun.Slow(t)
	s := truthInput("s")
	query := groupStep.over(enrichStep.over(s, truthInput("u")), s)

	for seed := range testrun.Seeds(t, 20)/10 + 1 {
		r := startTruthRun(t, rand.New(rand.NewPCG(seed, 4)), "0", "a", query)
		orders, rates := r.logs[0], r.logs[len(r.logs)-1]
		rows := slices.Repeat([]triple{{0, 0, 1}}, 5000)
		for _, row := range rows {
			_, err := r.Append(orders.topic, record.Record{Value: []byte(row.object(allColumns))})
			must(t, err)
		}
		r.commit()
		orders.prefixes, r.checked = [][]triple{rows}, len(r.Output("o"))

		for rate := range 3 {
			r.send(rates, triple{0, 0, 1 + rate}, false)
			for range 3 {
				r.disturb()
				must(t, r.Checkpoint(t.Context()))
			}
		}
		wantOnlyTrueRecords(t, r.endRound())
	}
}

func restartWithEveryUpdate(t *testing.T, job *offline.Job) {
	o := job.Options()
	o.EveryUpdate = true
	must(t, job.Restart(o))
}

func TestTheReferenceRejectsEveryUpdate(t *testing.T) {
	const seeds = 20
	failed := 0
	for seed := range uint64(seeds) {
		r := startRandomTruthRun(t, rand.New(rand.NewPCG(seed, 4)))
		restartWithEveryUpdate(t, r.Job)
		for range truthRounds {
			if r.round(0) != nil {
				failed++
				break
			}
		}
	}

	t.Logf("%d of %d jobs have committed a record that was never true", failed, seeds)
	if failed == 0 {
		t.Error("the reference cannot tell every update from net changes")
	}
}
