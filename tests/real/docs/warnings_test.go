package docs

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// writesToSink tells a job from an input file, a query or a test.
var writesToSink = regexp.MustCompile(`(?m)^(sinks:|INSERT INTO|CREATE (TABLE|MATERIALIZED VIEW) \w+ WITH .* AS\b)`)

// TestFirstJobsHaveNoWarnings validates the jobs that a new user is most likely to copy.
func TestFirstJobsHaveNoWarnings(t *testing.T) {
	env := []string{
		"PATH=" + buildWeir(t) + ":" + os.Getenv("PATH"), "MASK_KEY=only-an-example", "EU_BROKERS=127.0.0.1:1",
		"DATABASE_URL=postgres://127.0.0.1:1/example",
	}
	pages := []string{
		"README.md", "docs/start/getting-started.md", "docs/sql/cookbook.md", "docs/sql/writing-a-job.md",
		"docs/sql/user-functions.md", "docs/sql/windows.md", "docs/sql/joins.md", "docs/sql/over.md",
		"docs/yaml/pipelines.md", "docs/sql/totals-and-rankings.md", "docs/sql/patterns.md", "docs/sql/ttl.md",
		"docs/yaml/verbs.md", "docs/yaml/csv.md", "docs/yaml/recipes.md", "docs/sql/views.md",
		"docs/connectors/jdbc.md", "docs/connectors/http.md", "docs/sql/database-statements.md",
		"docs/sql/stateful-functions.md",
	}

	for _, name := range pages {
		shell{dir: t.TempDir(), env: env}.check(t, readPage(t, name).validations())
	}
}

// validations returns a page that saves the files of p, and expects a clean validation of each job.
func (p page) validations() page {
	result := page{name: p.name}
	for _, b := range p.blocks {
		title := fileTitle.FindStringSubmatch(b.info)
		if title == nil {
			continue
		}

		result.blocks = append(result.blocks, b)
		if writesToSink.MatchString(strings.Join(b.body, "\n")) {
			body := []string{"$ weir validate --offline " + title[1], title[1] + ": fine: ..."}
			result.blocks = append(result.blocks, block{line: b.line, info: "console", body: body})
		}
	}
	return result
}
