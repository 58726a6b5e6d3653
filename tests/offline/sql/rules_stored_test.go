package sql

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

// Checkpoints have these forms. Add cases to the file, and change none.
func TestStoredFormsOfShortcuts(t *testing.T) {
	datadriven.RunTest(t, "testdata/optimizer/stored-1", func(t *testing.T, d *datadriven.TestData) (forms string) {
		job := startRuleJob(t, prunesState+ruleScript(nil, dropsRecords, d.Input), offline.Options{})

		var stored struct{ Operators []map[string]json.RawMessage }
		must(t, json.Unmarshal([]byte(job.Plan().Blueprint().Text()), &stored))
		for _, o := range stored.Operators {
			if member := o[d.Cmd]; member != nil {
				forms += fmt.Sprintf("%s: %s\n", o["name"], member)
			}
		}
		return forms
	})
}

func TestALaterVersionOfSkippedRowsIsRefused(t *testing.T) {
	script, _, _ := allRulesJob()
	text := startRuleJob(t, script, offline.Options{}).Plan().Blueprint().Text()

	later := strings.Replace(text, `"skips":[{"version":1`, `"skips":[{"version":2`, 1)
	if _, err := topology.ParseBlueprint([]byte(later)); !errors.Is(err, topology.ErrVersion) {
		t.Errorf("got %v, want ErrVersion", err)
	}
}
