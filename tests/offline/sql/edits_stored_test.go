package sql

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

// The file has a backfill that computes a ranking, and lists the keys of the sink's former table.
func TestAStoredBackfillOfVersion2Continues(t *testing.T) {
	e := rewritten(balances, richest(3))
	if path := os.Getenv("WEIR_WRITE_BACKFILL"); path != "" {
		job := e.begin(t)
		must(t, job.Restart(load(t, "job.sql", e.now)))
		must(t, job.Checkpoint(t.Context()))

		saved, err := job.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}

	text, err := os.ReadFile("testdata/backfill-2.json")
	must(t, err)
	var saved offline.Saved
	must(t, json.Unmarshal(text, &saved))
	if !strings.Contains(saved.Blueprint, `"backfill":{"version":2`) {
		t.Fatal("the file has no unfinished backfill of version 2")
	}

	job := e.begin(t)
	must(t, job.Restore(saved, job.options(e.now)))
	job.expectRowsOf(e.now)
}
