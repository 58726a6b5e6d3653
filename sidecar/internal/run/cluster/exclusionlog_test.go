package cluster

import (
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnotherRevisionIsAWarningOnceItLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l exclusionLog
		for n, step := range []struct {
			after  time.Duration
			reason string
			unable bool
			level  string
		}{
			{0, "revision", false, "INFO"}, {time.Minute, "revision", false, ""}, {longRoll, "revision", false, "WARN"},
			{longRoll, "revision", false, ""}, {0, "", false, ""}, {longRoll, "revision", false, "INFO"},
			{0, "failed", true, "WARN"},
		} {
			var out strings.Builder
			time.Sleep(step.after)
			l.note(slog.New(slog.NewTextHandler(&out, nil)), "excluded", step.reason, step.unable)
			if got := regexp.MustCompile("INFO|WARN").FindString(out.String()); got != step.level {
				t.Errorf("step %d has logged %q, want the level %q", n, out.String(), step.level)
			}
		}
	})
}
