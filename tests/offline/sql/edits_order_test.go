package sql

import (
	"fmt"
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

const (
	lastNotes  = "SELECT k, k, LAST_VALUE(note) || CAST(COUNT(*) AS STRING) FROM events GROUP BY k"
	firstNotes = "(SELECT k, n, note, ROW_NUMBER() OVER (PARTITION BY k, n ORDER BY pt) AS rn FROM events) WHERE rn = 1"
	notesSoFar = "(SELECT k, id, SUM(id) OVER (PARTITION BY k ORDER BY pt) AS s FROM events)"
)

// queriesOnArrival have other rows if a record is lost, repeated or overtaken.
var queriesOnArrival = map[string]string{
	"last value": lastNotes,
	"first row":  "SELECT k, n, MAX(note) || CAST(COUNT(*) AS STRING) FROM " + firstNotes + " GROUP BY k, n",
	"over":       "SELECT id, s, CAST(COUNT(*) AS STRING) FROM " + notesSoFar + " GROUP BY id, s",
	"range": "SELECT k, k, CAST(SUM(id) OVER (PARTITION BY k ORDER BY pt " +
		"RANGE BETWEEN INTERVAL '9' SECOND PRECEDING AND CURRENT ROW) AS STRING) FROM events",
	"pattern": "SELECT x, y, CAST(COUNT(*) AS STRING) FROM events MATCH_RECOGNIZE (PARTITION BY k ORDER BY pt " +
		"MEASURES A.id AS x, B.id AS y PATTERN (A B) DEFINE B AS B.n >= A.n) GROUP BY x, y",
	"upserts":        "SELECT k, n, note FROM events",
	"single upserts": "SELECT id, id, note FROM events",
	"upserted matches": "SELECT k, k, CAST(y AS STRING) FROM events MATCH_RECOGNIZE (PARTITION BY k ORDER BY pt " +
		"MEASURES B.id AS y PATTERN (A B) DEFINE B AS B.n >= A.n)",
	"table": "SELECT id, id, LAST_VALUE(note) FROM items GROUP BY id",
}

func TestWaitingRecordsContinueWithoutTheOrderOfKafkaTime(t *testing.T) {
	testrun.Slow(t)
	for name, query := range queriesOnArrival {
		for _, settings := range []string{"plain", "ttl"} {
			t.Run(name+" "+settings, func(t *testing.T) {
				script := rankingSettings[settings] + rankingSink("last_rows", query)
				for _, seed := range []uint64{1, 2} {
					wantRowsAfterHandOver(t, script, seed)
				}
			})
		}
	}
}

func wantRowsAfterHandOver(t *testing.T, script string, seed uint64) {
	job, fresh := startWithoutWatermark(t, byKafkaTime+script, seed), startWithoutWatermark(t, script, seed)
	must(t, job.Commit(t.Context()))
	if len(waitingSteps(t, job)) == 0 {
		t.Fatal("no record waits")
	}

	edited := withoutWatermark(t, script, seed)
	edited.Groups *= 1 + int(seed/2)
	must(t, job.Restart(edited))
	if seed%2 == 1 { // a crash during the release
		must(t, job.Checkpoint(t.Context()))
		must(t, job.Restart(edited))
		wantSameTopics(t, job, fresh, []string{"last_rows"})
	}

	read := rankingsStored
	for _, to := range []int{rankingsStored + 2, rankingsExpired, rankingsEnd} {
		appendRanked(t, job, read, to)
		appendRanked(t, fresh, read, to)
		wantSameTopics(t, job, fresh, []string{"last_rows"})
		read = to
	}
}

// A record in flight behind a queue is older than the records in that queue.
func TestWaitingRecordsDoNotOvertakeThoseInFlight(t *testing.T) {
	script := rankingSettings["plain"] + rankingSink("last_rows", "SELECT k, id, CAST(s AS STRING) FROM "+notesSoFar)
	sorted, edited := startWithoutWatermark(t, byKafkaTime+script, 0).Plan(), startWithoutWatermark(t, script, 0).Plan()
	over := slices.IndexFunc(sorted.Steps, func(s topology.Step) bool { return s.Name == "last_rows-from-arrivals-k" })
	stored := sorted.Destinations([]topology.Target{{Kind: topology.ToStep, Index: over}})[0]

	if _, refused := sorted.MatchInFlight(sorted.Blueprint())(stored); refused {
		t.Error("the unchanged job refuses the records")
	}
	if _, refused := edited.MatchInFlight(sorted.Blueprint())(stored); !refused {
		t.Error("the edited job takes the records after those of the queue")
	}
}

func TestAggregatesThatShareTheirStateGetTheWaitingRecordsOnce(t *testing.T) {
	first, second := rankingSink("last_rows", lastNotes), rankingSink("again", lastNotes)
	wantRowsAfterHandOver(t, rankingSettings["plain"]+first+second, 1)
	wantRowsAfterHandOver(t, rankingSettings["plain"]+second+first, 2)
}

func TestAStepWithoutEntriesStillGetsTheWaitingRecords(t *testing.T) {
	script := rankingSettings["plain"] + rankingSink("last_rows", lastNotes)
	before := startWithoutWatermark(t, byKafkaTime+script, 0).Plan().Blueprint()
	list := topology.Compare(before, withoutWatermark(t, script, 0).Graph.Blueprint(), func(string) bool { return false })

	onlyWaiting := func(step string) bool { return step == "last_rows-group.order" }
	if !slices.ContainsFunc(list, func(step topology.Transition) bool { return topology.Restores(&step, onlyWaiting) }) {
		t.Error("no step restores the records")
	}
}

func TestWaitingRecordsDoNotMoveToAStepThatNeedsOtherColumns(t *testing.T) {
	query := strings.Replace(lastNotes, "events", "(SELECT k, note FROM events)", 1)
	script := rankingSettings["plain"] + rankingSink("last_rows", query)
	job := startWithoutWatermark(t, byKafkaTime+script, 0)
	must(t, job.Commit(t.Context()))

	wider := strings.NewReplacer("k, note", "k, note, n", "COUNT(*)", "COUNT(*) + SUM(n)").Replace(script)
	edited := withoutWatermark(t, wider, 0)
	edited.AcceptNulls = true
	if err := job.Restart(edited); !strings.Contains(fmt.Sprint(err), "they lack the field n") {
		t.Errorf("got %v", err)
	}
}

func TestTheHighestOffsetWinsWhenATableStopsSorting(t *testing.T) {
	script := rankingSettings["plain"] + rankingSink("last_rows", queriesOnArrival["table"])
	start := func(script string) *offline.Job {
		job, err := offline.Start(withoutWatermark(t, script, 0))
		must(t, err)
		must(t, job.Commit(t.Context()))

		// Each key has a row, and then a delete or another row with an earlier timestamp.
		// For the keys 0 and 1, only the first record still waits.
		for i, second := range []int{6, 6, 9, 9, 3, 3, 8, 8, 10, 10} {
			id := i%4 + i/8*4
			r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Partition: int32(id % 2)}
			r.Timestamp = rankingStart.Add(time.Duration(second) * time.Second).UnixMilli()
			if i != 4 && i != 6 {
				r.Value = fmt.Appendf(nil, `{"id":%d,"note":"%d"}`, id, i)
			}
			_, err := job.Append("items", r)
			must(t, err)
		}
		must(t, job.Commit(t.Context()))
		return job
	}

	job := start(byKafkaTime + script)
	must(t, job.Restart(withoutWatermark(t, script, 0)))
	wantSameTopics(t, job, start(script), []string{"last_rows", "all_items"})
}

func TestAJobInTheOrderOfKafkaTimeIsEdited(t *testing.T) {
	viewed := "CREATE VIEW sums AS SELECT * FROM " + notesSoFar + ";" +
		rankingSink("last_rows", "SELECT id, s, 'x' FROM sums")

	for name, c := range map[string]struct{ script, was, is string }{
		"renamed view": {viewed, "sums", "totals"},
		"first TTL":    {rankingSink("last_rows", lastNotes), rankingSettings["plain"], rankingSettings["ttl"]},
	} {
		t.Run(name, func(t *testing.T) {
			script := byKafkaTime + rankingSettings["plain"] + c.script
			edited := strings.ReplaceAll(script, c.was, c.is)
			job, fresh := startWithoutWatermark(t, script, 0), startWithoutWatermark(t, edited, 0)
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(withoutWatermark(t, edited, 0)))

			appendRanked(t, job, rankingsStored, rankingsExpired)
			appendRanked(t, fresh, rankingsStored, rankingsExpired)
			wantSameTopics(t, job, fresh, []string{"last_rows"})
		})
	}
}

func TestTheRecordsBeforeAnUpsertTablePrecedeNewerOnes(t *testing.T) {
	script := rankingSettings["plain"] + rankingSink("last_rows", queriesOnArrival["upserts"])
	for seed := range uint64(8) {
		job, fresh := startWithoutWatermark(t, byKafkaTime+script, seed), startWithoutWatermark(t, script, seed)
		must(t, job.Commit(t.Context()))
		appendRanked(t, job, rankingsStored, rankingsStored+8)
		appendRanked(t, fresh, rankingsStored, rankingsStored+8)

		must(t, job.Restart(withoutWatermark(t, script, seed+1)))
		wantSameTopics(t, job, fresh, []string{"last_rows"})
	}
}

func TestTheRecordsBeforeAnUpsertTableAreNotDropped(t *testing.T) {
	const query = "SELECT k, k, note FROM events"
	job := startWithoutWatermark(t, byKafkaTime+rankingSink("last_rows", query), 0)
	must(t, job.Commit(t.Context()))

	must(t, job.Restart(withoutWatermark(t, rankingSink("others", query), 0)))
	wantSameTopics(t, job, startWithoutWatermark(t, rankingSink("last_rows", query), 0), []string{"last_rows"})
}

// The records have 40 MB. A crash follows the first checkpoint, which must not overtake those on disk.
func TestWaitingRecordsOfAnySizeAreForwardedInOrder(t *testing.T) {
	testrun.Slow(t)
	const count = 400
	script := pairStatements("CREATE TABLE o (p INT PRIMARY KEY, n BIGINT, e STRING) " + upserts + "'o');" +
		"INSERT INTO o SELECT k, n, e FROM s")
	options := offline.Options{Subtasks: 2, Unaligned: true, Random: rand.New(rand.NewPCG(1, 0))}
	job := startRuleJob(t, byKafkaTime+script, options)
	for i := range count {
		job.put("s", 1, fmt.Sprintf(`"k":%d,"n":%d,"e":"%0100000d"`, i%100, i, 0))
	}
	job.commit(nil)
	if written := len(job.Output("o")); written > 0 {
		t.Fatalf("%d records do not wait", written)
	}

	must(t, job.edit(load(t, "job.sql", script).Graph))
	must(t, job.Checkpoint(t.Context()))
	must(t, job.Restart(job.Options()))
	job.finish()

	rows := compactedTopic(job.Job, "o")
	for k := range 100 {
		if row := rows[fmt.Sprintf(`{"p":%d}`, k)]; !strings.Contains(row, fmt.Sprintf(`"n":%d,`, count-100+k)) {
			t.Fatalf("key %d has the row %.30s", k, row)
		}
	}
}

// The events count another clock than the items, and lose it together with the order.
func TestAJoinWithOneWatermarkStopsSorting(t *testing.T) {
	query := rankingSink("last_rows", "SELECT e.k, e.k, LAST_VALUE(e.note) || CAST(COUNT(*) AS STRING) "+
		"FROM events e JOIN items i ON e.k = i.id GROUP BY e.k")
	for _, lead := range []time.Duration{-48 * time.Hour, 0, 30 * time.Minute} {
		job := startRanking(t, byKafkaTime+rankingSettings["plain"]+query, 1)
		put := func(topic string, second int) {
			at := rankingStart.Add(time.Duration(second) * time.Second)
			r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, second%2), Partition: int32(second % 2)}
			r.Timestamp = at.UnixMilli()
			r.Value = fmt.Appendf(nil, `{"id":%d,"k":%[1]d,"note":"%d/","ts":%d}`, second%2, second, at.Add(lead).UnixMilli())
			_, err := job.Append(topic, r)
			must(t, err)
		}
		for second := range 20 {
			put("items", second)
			put("events", second)
		}
		must(t, job.Commit(t.Context()))

		must(t, job.Restart(rankingOptions(t, "job.sql", rankingTables+rankingSettings["plain"]+query, 2)))
		must(t, job.Commit(t.Context()))
		put("events", 20)
		must(t, job.Commit(t.Context()))
		rows := compactedTopic(job, "last_rows")
		if !strings.Contains(rows[`{"a":0,"b":0}`], `"20/11"`) || !strings.Contains(rows[`{"a":1,"b":1}`], `/10"`) {
			t.Errorf("with event times that lead by %s, the rows are %v", lead, rows)
		}
	}
}

func TestAnUpsertThatCannotBeWrittenFailsBeforeItWaits(t *testing.T) {
	script := pairStatements("INSERT INTO counted SELECT k, 0, n, TO_TIMESTAMP_LTZ(9 - n, 3) FROM s")
	script = strings.Replace(script, ", PRIMARY", ", t TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', PRIMARY", 1)
	script = strings.Replace(script, "'topic' = 's'",
		"'topic' = 's', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'letters'", 1)
	job := startRuleJob(t, byKafkaTime+script, offline.Options{})
	job.put("s", 1, `"k":1,"n":2`)
	job.put("s", 2, `"k":2,"n":1000`)
	job.commit(nil)
	if len(job.Output("letters")) != 1 {
		t.Fatal("the record has not failed before its queue")
	}

	must(t, job.edit(load(t, "job.sql", script).Graph))
	if rows := job.finish(); len(rows) != 2 || len(job.Output("letters")) != 1 {
		t.Errorf("got %s, want a row and a dead letter", rows)
	}
}
