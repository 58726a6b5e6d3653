package lower

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/sql/syntax"
)

func TestATTLThatIgnoresAWatermarkGetsAWarning(t *testing.T) {
	const group = "INSERT INTO counts SELECT page, COUNT(*) FROM clicks GROUP BY page"
	const having = group + " HAVING COUNT(*) > 0"
	for query, warns := range map[string]bool{
		group: false, having: true,
		"SET 'weir.event_time' = 'declared';" + having: false,
		"SET 'weir.event_time' = 'needed';" + having:   false,
		"SET 'weir.order' = 'time';" + having:          false,
	} {
		var report syntax.Report
		Job(syntax.Source("SET 'table.exec.state.ttl' = '1 h';"+tables+query), nil, &report)

		got := fmt.Sprint(report.Warnings)
		if len(report.Errors) > 0 || strings.Contains(got, "counts Kafka timestamps") != warns {
			t.Errorf("%s: errors: %v, warnings: %s", query, report.Errors, got)
		}
	}
}
