package trend

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestAnOperatorThatHoldsAllResultsIsLoggedOnce(t *testing.T) {
	for _, c := range []struct {
		in, out int64
		hints   int
	}{{0, 0, 0}, {5, 0, 1}, {5, 1, 0}} {
		synctest.Test(t, func(t *testing.T) {
			j := startJob(t)
			j.run(time.Second, func(s *jobstatus.Status) { s.Operators[0].RecordsIn, s.Operators[0].RecordsOut = c.in, c.out })

			var log strings.Builder
			w := Watcher{Logger: slog.New(slog.NewTextHandler(&log, nil))}
			w.Fill(new(j.status()))
			stop := w.Watch(j.status, nil)
			j.run(time.Minute)
			stop()
			if strings.Count(log.String(), "w has input, but no result yet. Partition 0 of in holds") != c.hints {
				t.Errorf("%+v logs:\n%s", c, &log)
			}
		})
	}
}
