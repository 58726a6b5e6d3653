package docs

import (
	"os"
	"slices"
	"testing"
)

// TestGuides runs each guide in an empty directory, so a guide must print every file that it uses.
// Only blocks with the info string "text diagram" are left out.
func TestGuides(t *testing.T) {
	bin := buildWeir(t)
	guides := []string{
		"pipelines.md", "expressions.md", "errors.md", "schemas.md", "time.md", "joins.md", "tables.md",
		"over.md", "patterns.md", "totals-and-rankings.md", "sql.md", "sql-shell.md", "expiry.md",
		"sql-and-yaml.md", "postgres-lookups.md", "topic-from.md",
	}
	for _, name := range guides {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			guide := readPage(t, "docs/build/"+name)
			guide.blocks = slices.DeleteFunc(guide.blocks, func(b block) bool { return b.info == "text diagram" })
			shell{dir: t.TempDir(), env: []string{"PATH=" + bin + ":" + os.Getenv("PATH")}}.check(t, guide)
		})
	}
}
