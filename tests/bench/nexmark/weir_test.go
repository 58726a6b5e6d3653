//go:build bench

package nexmark

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/nexmark"
)

// sqlSystem names the working tree's Weir with the queries in SQL.
const sqlSystem = "weir-sql"

// weirScript returns the SQL job of q. name is the topic of its results.
func (r *rig) weirScript(t *testing.T, q nexmark.Query, name string) script {
	s := r.newScript(t, q, name)
	if r.setup.defaults {
		return s
	}

	// These are Flink's defaults, and the mini-batches that Flink gets too.
	s.settings = options{
		"table.exec.state.ttl": "0", "table.exec.source.idle-timeout": "0",
		"table.exec.mini-batch.enabled": "true", "weir.optimizer.prune_state": "true",
	}
	return s
}

// pipeline returns the pipeline file of q from the source of w.
func pipeline(t *testing.T, w *driver.Weir, q nexmark.Query, name string) driver.Program {
	example := filepath.Join("examples/nexmark", q.Name+".yaml")
	text, err := os.ReadFile(filepath.Join(w.Source, example))
	if os.IsNotExist(err) { // the query is newer than the commit
		text, err = os.ReadFile(testrun.File(example))
	}
	must(t, err)
	return driver.Program{Pipeline: strings.ReplaceAll(string(text), nexmark.ResultsTopic, name), Inputs: q.Inputs}
}
