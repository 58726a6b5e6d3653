package sql

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

func numberedView(input string, n int) string {
	return "CREATE VIEW ranked AS SELECT * FROM " + placed("ROW_NUMBER", input, "n DESC", n) + ";"
}

// appendScore appends a row to both inputs.
func appendScore(t *testing.T, job *offline.Job, id, n int) {
	at := rankingStart.UnixMilli() + int64(id)
	for _, topic := range []string{"events", "items"} {
		_, err := job.Append(topic, record.Record{
			Key: fmt.Appendf(nil, `{"id":%d}`, id), Timestamp: at,
			Value: fmt.Appendf(nil, `{"k":0,"id":%d,"n":%d,"note":"n","ts":%d}`, id, n, at),
		})
		must(t, err)
	}
}

// Each row is a new leader, so no row returns once it has left. Many moves of a row are under way together.
func TestRowsThatMoveUnderLoadGetNoTombstones(t *testing.T) {
	testrun.Slow(t)
	readers := map[string]string{
		"own":    "SELECT id, 0, CAST(rn AS STRING) FROM ranked",
		"page":   "SELECT id, 0, note FROM ranked WHERE rn BETWEEN 3 AND 20 AND rn + 0 < 20",
		"joined": "SELECT r.id, 0, i.note || CAST(rn AS STRING) FROM ranked r JOIN items i ON r.id = i.id",
		"placed": "SELECT k, rn, CAST(id AS STRING) FROM ranked",
	}
	topics := slices.Sorted(maps.Keys(readers))
	for seed := range uint64(8) {
		script := bothInputs + numberedView([]string{"events", "items"}[seed%2], 25)
		for _, topic := range topics {
			script += rankingSink(topic, readers[topic])
		}
		o := rankingOptions(t, "job.sql", rankingTables+script, seed)
		o.Unaligned, o.EveryUpdate = seed >= 6, true
		job, err := offline.Start(o)
		must(t, err)
		net := startRanking(t, "SET 'table.exec.mini-batch.enabled' = 'true';"+script, seed)

		for id := range 40 {
			appendScore(t, job, id, id)
			appendScore(t, net, id, id)
			must(t, job.Step(t.Context(), 4))
			if id%7 == 0 {
				must(t, job.Checkpoint(t.Context()))
			} else if id%11 == 0 {
				must(t, job.Restart(job.Options()))
			}
		}

		wantSameTopics(t, job, net, topics)
		for _, topic := range topics {
			rows := compactedTopic(job, topic)
			for _, r := range job.Output(topic) {
				if r.Value == nil && rows[string(r.Key)] != "" && !o.Unaligned {
					t.Fatalf("seed %d: %s has a tombstone for the row %s, which stays", seed, topic, r.Key)
				}
			}
		}
	}
}

func TestTheTombstoneOfARowThatLeavesDoesNotWaitForTheCheckpoint(t *testing.T) {
	for _, input := range []string{"events", "items"} {
		own := rankingSink("own", "SELECT id, 0, CAST(rn AS STRING) FROM ranked")
		job := startRanking(t, bothInputs+numberedView(input, 2)+own, 1)
		restartWithEveryUpdate(t, job)
		for n, id := range []int{1, 2, 3, 1} {
			appendScore(t, job, id, n)
			must(t, job.Settle(t.Context()))
		}
		must(t, job.Commit(t.Context()))

		var deleted []string
		for _, r := range job.Output("own") {
			if r.Value == nil {
				deleted = append(deleted, string(r.Key))
			}
		}
		slices.Sort(deleted)
		if !slices.Equal(deleted, []string{`{"a":1,"b":0}`, `{"a":2,"b":0}`}) {
			t.Errorf("%s: the tombstones are %v, want one each for the rows 1 and 2", input, deleted)
		}
	}
}

func TestAMovedRowDoesNotDeleteALaterRowOfAnotherInsert(t *testing.T) {
	job := startRanking(t, bothInputs+numberedView("events", 3)+
		rankingSink("own", "SELECT id, 0, note FROM ranked WHERE rn <> 2")+
		"INSERT INTO own SELECT 1, 0, 'other' FROM items WHERE id = 9;", 1)
	for _, row := range [][2]int{{1, 5}, {2, 6}, {9, 0}} {
		appendScore(t, job, row[0], row[1])
		must(t, job.Settle(t.Context()))
	}
	must(t, job.Commit(t.Context()))

	if rows := compactedTopic(job, "own"); len(rows) != 3 {
		t.Errorf("the rows are %v, want 1, 2 and 9", rows)
	}
}
