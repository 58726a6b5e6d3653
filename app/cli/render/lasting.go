package render

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/printable"
	"github.com/weirstream/weir/internal/report/totals"
)

// lastingLines writes what the checkpoints carry across restarts. The totals get a line only if they
// tell more than the counts of the present attempt.
func lastingLines(line func(name, format string, args ...any), sc Screen, s jobstatus.Status) {
	for _, d := range s.Damage {
		line("damage", "%s", sc.Paint(Yellow, printable.Text(d.Describe())))
	}
	for _, r := range s.Redrivable {
		line("redrive", "%s", r.Describe())
	}

	var attempt totals.List
	for _, c := range s.RecordTotals() {
		attempt = append(attempt, totals.Count{Cause: c.Cause, Count: c.Count})
	}
	var parts []string
	hasEarlier, seen := false, map[string]bool{}
	for _, c := range s.Totals {
		if !seen[c.Cause] {
			seen[c.Cause] = true
			parts = append(parts, fmt.Sprintf("%s %d", c.Cause, s.Totals.Sum(c.Cause)))
			hasEarlier = hasEarlier || s.Totals.Sum(c.Cause) > attempt.Sum(c.Cause)
		}
	}
	if hasEarlier {
		line("totals", "records over all attempts: %s", strings.Join(parts, ", "))
	}
}
