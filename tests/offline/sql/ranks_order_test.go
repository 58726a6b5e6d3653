package sql

import (
	"maps"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

const byKafkaTime = "SET 'weir.order' = 'time';"

// withoutWatermark returns the options for a script whose tables have no WATERMARK.
func withoutWatermark(t *testing.T, script string, seed uint64) offline.Options {
	tables := strings.Replace(rankingTables, ", WATERMARK FOR ts AS ts - INTERVAL '5' SECOND", "", 1)
	const others = `CREATE TABLE ids (id INT) WITH ('connector' = 'kafka', 'topic' = 'ids', 'format' = 'json');
		INSERT INTO ids SELECT id FROM events;`
	items := rankingSink("all_items", "SELECT id, id, note FROM items")
	return rankingOptions(t, "job.sql", tables+others+items+script, seed)
}

func startWithoutWatermark(t *testing.T, script string, seed uint64) *offline.Job {
	job, err := offline.Start(withoutWatermark(t, script, seed))
	must(t, err)
	appendRanked(t, job, 0, rankingsStored)
	return job
}

func TestALastRowContinuesWithoutTheOrderOfKafkaTime(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	readers := maps.Clone(rankingReaders)
	delete(readers, "called") // it needs a service
	readers["paired"] = "SELECT a.k, b.k, a.note || b.note FROM (SELECT * FROM @) a JOIN (SELECT * FROM @) b ON a.n = b.k"
	readers["ranked"] = "SELECT k, k, note FROM @ ORDER BY price DESC LIMIT 2"

	for reader, query := range readers {
		for _, settings := range []string{"plain", "ttl"} {
			t.Run(reader+" "+settings, func(t *testing.T) {
				sink := rankingSink("last_rows", strings.ReplaceAll(query, "@", formerRankings["by_arrival"]))
				for seed := range uint64(6) {
					wantRowsOnArrival(t, rankingSettings[settings]+sink, seed)
				}
			})
		}
	}
}

// wantRowsOnArrival removes the order of time from a job in which records wait, or are in flight.
func wantRowsOnArrival(t *testing.T, script string, seed uint64) {
	job, fresh := startWithoutWatermark(t, byKafkaTime+script, seed), startWithoutWatermark(t, script, seed)
	if seed < 2 {
		must(t, job.Commit(t.Context()))
	} else {
		must(t, job.Step(t.Context(), int(seed*seed)))
		must(t, job.Checkpoint(t.Context()))
	}

	must(t, job.Restart(withoutWatermark(t, script, seed)))
	if seed%2 == 1 { // a crash during the release
		must(t, job.Checkpoint(t.Context()))
		must(t, job.Restart(job.Options()))
	}
	if seed%3 == 0 { // the release needs no further record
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

func TestAFirstRowStopsSortingOnlyWithTheSameColumns(t *testing.T) {
	script := rankingSettings["plain"] + rankingSink("firsts", "SELECT id, id, note FROM "+
		"(SELECT id, note, ROW_NUMBER() OVER (PARTITION BY id ORDER BY pt) AS rn FROM events) WHERE rn = 1")
	job := startWithoutWatermark(t, byKafkaTime+script, 1)
	must(t, job.Commit(t.Context()))
	if len(job.Output("firsts")) == rankingsStored {
		t.Fatal("no record waits")
	}

	wider := strings.Replace(script, "(SELECT id, note,", "(SELECT id, k, note,", 1)
	if job.Restart(withoutWatermark(t, wider, 1)) == nil {
		t.Fatal("the waiting records are read with other columns")
	}
	must(t, job.Restart(withoutWatermark(t, script, 1)))
	wantSameTopics(t, job, startWithoutWatermark(t, script, 1), []string{"firsts"})
}
