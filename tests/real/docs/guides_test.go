package docs

import (
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// guidesWithOwnTests need a database, an SDK, a Go module or a checkout. See TestPostgresGuide,
// TestServices, TestTheDocumentedVerb, TestTheDocumentedFunction, TestCookbook and TestClickHouseGuide.
var guidesWithOwnTests = []string{
	"docs/connectors/jdbc.md", "docs/yaml/python.md", "docs/sql/user-functions.md", "docs/yaml/extending.md",
	"docs/yaml/go.md", "docs/sql/views.md", "docs/sql/cookbook.md", "docs/yaml/recipes.md",
	"docs/connectors/clickhouse.md", "docs/sql/stateful-functions.md",
}

// guides has the directories whose pages are guides, and the single guides of other sections.
var guides = []string{
	"docs/sql/", "docs/connectors/", "docs/yaml/", "docs/start/how-a-job-runs.md", "docs/operate/reading-state.md",
}

func isGuide(name string) bool {
	return slices.ContainsFunc(guides, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// TestGuides runs each guide in an empty directory, so a guide must print every file that it uses,
// or have a completion. Only blocks with the info string "text diagram" are left out.
func TestGuides(t *testing.T) {
	bin := buildWeir(t)
	for _, guide := range allPages(t) {
		guide.blocks = slices.DeleteFunc(guide.blocks, func(b block) bool { return b.info == "text diagram" })
		if !isGuide(guide.name) || len(guide.blocks) == 0 || slices.Contains(guidesWithOwnTests, guide.name) {
			continue
		}

		name := path.Base(guide.name)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sh := shell{dir: t.TempDir(), env: []string{"PATH=" + bin + ":" + os.Getenv("PATH")}}
			if _, err := os.Stat(path.Join(root, completions, name)); err == nil {
				sh.checkFragments(t, guide, readPage(t, completions+name))
				return
			}
			sh.check(t, guide)
		})
	}
}
