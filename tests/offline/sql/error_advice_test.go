package sql

import (
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

func TestAnErrorAfterAWindowNamesTheTablesThatFail(t *testing.T) {
	c := dialectCase{zone: "UTC", timeType: "TIMESTAMP(3)", ttl: "0", query: `
		WITH v AS (SELECT a.* FROM a LEFT JOIN rates FOR SYSTEM_TIME AS OF a.ts AS r ON a.k = r.k)
		SELECT k, 1 / SUM(n), window_end FROM TUMBLE(v, ts, INTERVAL '1' MINUTE) GROUP BY k, window_start, window_end`}

	runDropping := func(tables string) error {
		topics := regexp.MustCompile(`'topic' = '(` + tables + `)'`)
		o := load(t, "job.sql", topics.ReplaceAllString(c.onKafka(intoResults), "$0, 'weir.on_error' = 'drop'"))
		o.Start = versionsClock
		job, err := offline.Start(o)
		must(t, err)
		defer job.Close()

		zero := c.value(dialectRow{at: o.Start.UTC()})
		_, err = job.Append("a", record.Record{Value: []byte(zero), Timestamp: o.Start.UnixMilli()})
		must(t, err)
		job.End()
		return job.Commit(t.Context())
	}

	for dropping, failing := range map[string]string{"b": "a, rates", "a": "rates", "rates": "a"} {
		want := "'drop' for " + failing + " ("
		if err := runDropping(dropping); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with drop for %s: got %v, want an error with %q", dropping, err, want)
		}
	}
	must(t, runDropping("a|rates"))
}
