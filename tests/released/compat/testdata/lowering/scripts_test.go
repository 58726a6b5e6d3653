package lower

import (
	"flag"
	"os"
	"testing"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// TestScripts lowers the files in its arguments. It runs in the package of a release, for coverage.
func TestScripts(t *testing.T) {
	for _, file := range flag.Args() {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		var report syntax.Report
		if Job(syntax.Source(text), nil, &report) == nil {
			t.Errorf("%s: %+v", file, report.Errors)
		}
	}
}
