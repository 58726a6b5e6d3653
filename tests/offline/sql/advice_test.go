package sql

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/observe"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

func TestAdviceUsesTheWordsOfSQL(t *testing.T) {
	o := load(t, "job.sql", totals+`CREATE TABLE e (ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
		WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json', 'weir.on_error' = 'drop');
		CREATE VIEW seconds AS SELECT COUNT(*) n FROM TUMBLE(e, ts, INTERVAL '1' SECOND) GROUP BY window_start, window_end;
		INSERT INTO copies SELECT CAST(n AS INT) FROM seconds`)
	o.Start = time.Now()
	job, err := offline.Start(o)
	must(t, err)
	for _, value := range []string{`{"ts":1700009000}`, `{"ts":1700005000}`, "?"} {
		_, err := job.Append("e", record.Record{Value: []byte(value), Timestamp: o.Start.UnixMilli()})
		must(t, err)
	}
	must(t, job.Finish(t.Context()))
	got := fmt.Sprint(observe.Summary(job.Plan(), []*task.Stats{job.Stats(0)}, true))
	for _, want := range []string{
		"late for seconds (line ", "WATERMARK of e, subtract INTERVAL '4' SECOND", "'weir.on_error'", "TO_TIMESTAMP_LTZ",
	} {
		if !strings.Contains(got, want) || regexp.MustCompile(`sources\.|time\.| on_|%!`).MatchString(got) {
			t.Errorf("expected %s and no key of a pipeline file in %s", want, got)
		}
	}
}

func TestRecordErrorsHaveNoGeneratedNames(t *testing.T) {
	for _, query := range []string{
		`SELECT SUM(10 / n) + 1 FROM TUMBLE(e, ts, INTERVAL '1' SECOND) GROUP BY window_start, window_end`,
		`SELECT 1 + SUM(10 / n) OVER (ORDER BY ts) FROM e`,
	} {
		job, err := offline.Start(load(t, "job.sql", totals+`CREATE TABLE e (n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
			WITH ('connector' = 'kafka', 'topic' = 'e', 'format' = 'json');
			INSERT INTO copies `+query))
		must(t, err)
		_, err = job.Append("e", record.Record{Value: []byte(`{"n":0,"ts":"1970-01-01 00:00:01"}`)})
		must(t, err)
		const want = ": copies, column n: the record at offset 0 of e-0 cannot be processed: division by zero"
		if got := fmt.Sprint(job.Finish(t.Context())); !strings.Contains(got, want) {
			t.Errorf("expected %q in %s", want, got)
		}
	}
}
