package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// netRanks takes the limit, the primary key, the type and the value of v, and the end of the script.
const netRanks = miniBatch + `[||SET 'weir.event_time' = 'declared';]
CREATE VIEW ranked AS SELECT * FROM (
  SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY [n, ts DESC|ts DESC, n|ts DESC, m]) place FROM a) r
WHERE place <= %d;
CREATE TABLE o (k INT, place BIGINT, v %[3]s, PRIMARY KEY (%[2]s) NOT ENFORCED) ` + upserts + `'o');
INSERT INTO o SELECT k, place, %[4]s FROM ranked %[5]s`

// The column m has few values, so many changes leave the written row as it is, or bring an earlier one back.
func TestATopMergesChangesWithoutChangingTheRecordsOfItsSink(t *testing.T) {
	for name, c := range map[string]struct {
		of, value, end string
		merges         bool
	}{
		"a number":       {"BIGINT", "m", "", true},
		"a decimal":      {"DECIMAL(4,1)", "d", "", true},
		"a time":         {"TIMESTAMP(3)", "ts", "", true},
		"a computation":  {"BIGINT", "6 / m", "", false},
		"a filter":       {"BIGINT", "m", "WHERE d > 5", false},
		"another reader": {"BIGINT", "m", "; INSERT INTO counted SELECT m, 0, COUNT(*) FROM ranked GROUP BY m", false},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range testrun.Seeds(t, 4) {
				random := rand.New(rand.NewPCG(seed, 0))
				limit, key := 1, "k"
				if seed%2 == 1 {
					limit, key = 2+random.IntN(5), "k, place"
				}

				script := ruleScript(random, writesLetters, fmt.Sprintf(netRanks, limit, key, c.of, c.value, c.end))
				if merged := compareNetRanks(t, random, script); merged != c.merges {
					t.Errorf("the top has merged changes: %t", merged)
				}
				if t.Failed() {
					t.Fatalf("seed %d:\n%s", seed, script)
				}
			}
		})
	}
}

// compareNetRanks reports whether the rules have saved changes of the table.
func compareNetRanks(t *testing.T, random *rand.Rand, script string) (merged bool) {
	// Before a group, the job would also merge the changes of the table, which changes the order among keys.
	job := startRuleJob(t, script, offline.Options{Unmerged: true})
	plain := startRuleJob(t, rulesOff+script, offline.Options{})
	crashing := startRuleGraph(t, offline.Options{Graph: job.Options().Graph, Random: random, Unaligned: true})

	// Each commit has one batch of each partition.
	for part := range slices.Chunk(ruleRecords(random, 300), 60) {
		job.commit(part)
		plain.commit(part)
		crashing.send(part)
		crashing.crash()
	}
	crashing.commit(nil)

	for _, topic := range []string{"o", "counted", "letters"} {
		if got, want := timedRecords(job.Output(topic)), timedRecords(plain.Output(topic)); !slices.Equal(got, want) {
			t.Errorf("%s has\n%q, want\n%q", topic, got, want)
		}
	}
	wantCompacted(t, crashing.Job, "o", compactedTopic(plain.Job, "o"))

	const table = "ranked-r-top.rows"
	return job.recordsInto(table) < plain.recordsInto(table)
}

func timedRecords(records []record.Record) (texts []string) {
	for _, r := range records {
		texts = append(texts, fmt.Sprintf("%s %s at %d", r.Key, r.Value, r.Timestamp))
	}
	return texts
}

// Each record moves up to 100 rows, so the top divides the batch. The keys have characters that need escapes.
func TestATopMergesChangesInEachPartOfADividedBatch(t *testing.T) {
	const script = miniBatch + `SET 'pipeline.name' = 'parts';
CREATE TABLE a (k STRING, n BIGINT) WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
CREATE VIEW ranked AS SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) place FROM a) r
WHERE place <= 100;
CREATE TABLE o (k STRING, place BIGINT, n BIGINT, PRIMARY KEY (k, place) NOT ENFORCED) ` + upserts + `'o');
INSERT INTO o SELECT k, place, n FROM ranked`

	var records []record.Record
	for n := range 400 {
		value := fmt.Appendf(nil, `{"k":%q,"n":%d}`, []string{"<&>", "\"\u2028\n"}[n%2], n)
		records = append(records, record.Record{Value: value, Timestamp: int64(n)})
	}

	job, plain := startRuleJob(t, script, offline.Options{}), startRuleJob(t, rulesOff+script, offline.Options{})
	job.commit(records)
	plain.commit(records)

	const rows = 200
	got, want := timedRecords(job.Output("o")), timedRecords(plain.Output("o"))
	if len(got) != rows || !slices.Equal(got, want) {
		t.Errorf("the sink has\n%q, want these %d rows:\n%q", got, rows, want)
	}
	if n := job.recordsInto("ranked-r-top.rows"); n <= rows || n > 10*rows {
		t.Errorf("the table has got %d changes, want a few for each of its %d rows", n, rows)
	}
}
