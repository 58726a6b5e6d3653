package lower

import (
	"testing"

	"github.com/weirstream/weir/sql/check/catalog"
	"github.com/weirstream/weir/sql/syntax"
)

// A topic that is read like a file would lose its tombstones.
func TestATableWithAPrimaryKeyIsNoBareTopic(t *testing.T) {
	for key, accepted := range map[string]bool{"": true, "PRIMARY KEY NOT ENFORCED": false} {
		var report syntax.Report
		known := &catalog.Catalog{Topic: func(string) error { return nil }}
		Job(syntax.Source(tables+"CREATE TABLE t (k STRING "+key+", n BIGINT); INSERT INTO counts SELECT * FROM t"),
			known, &report)
		if (len(report.Errors) == 0) != accepted {
			t.Errorf("with %q, the errors are %v", key, report.Errors)
		}
	}
}
