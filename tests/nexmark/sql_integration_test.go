//go:build integration

package nexmark

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sql/syntax"
)

// TestQueriesInSQL is TestQueries for the views of queries.sql.
func TestQueriesInSQL(t *testing.T) {
	views, err := syntax.ReadFile("../../examples/nexmark/queries.sql")
	must(t, err)
	queries := Queries()
	for i, q := range queries {
		queries[i] = q.InSQL()
	}
	checkQueries(t, queries, func(t *testing.T, q Query, events *Events, firstForms bool, random *rand.Rand) *offline.Job {
		var file bytes.Buffer
		script := query.Part{Name: "queries.sql", Text: views + syntax.Source("EXPLAIN SELECT * FROM "+q.Name)}
		must(t, query.Run(t.Context(), query.Options{
			Parts: []query.Part{script}, Out: &file, Warn: func(w string) { t.Log(w) },
		}))
		c, err := config.Parse("job.yaml", file.Bytes(), nil)
		must(t, err)
		for _, w := range c.Warnings {
			t.Error(w)
		}
		return runGraph(t, c.Graph, q, events, firstForms, random)
	})
}
