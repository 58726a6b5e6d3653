//go:build flink

package sql

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/internal/tool/query"
)

// Flink plans each query with its sink. Nothing runs.
func TestFlinkGivesTheRecordedVerdicts(t *testing.T) {
	rewrites := flag.Lookup("rewrite").Value.String() == "true"
	got := verdicts{Seeds: testrun.Number(t, "WEIR_SEEDS", 1200), Generator: generatorDigest()}

	flink := startFlink(t)
	for seed := range got.Seeds {
		q := questionFor(t, newDialectCase(seed).onKafka(intoResults), nil)
		q.PlanOnly = true
		if answer := flink(t, q); answer.Error != "" {
			t.Logf("%d: %.150q", seed, answer.Error)
			got.Refused = append(got.Refused, seed)
		}
	}

	if rewrites {
		text, err := json.Marshal(got)
		must(t, err)
		must(t, os.WriteFile(verdictsFile, append(text, '\n'), 0o600))
	}

	want := slices.DeleteFunc(readVerdicts(t).Refused, func(seed uint64) bool { return seed >= got.Seeds })
	if !slices.Equal(got.Refused, want) {
		t.Errorf("Flink refuses the seeds %v, want %v", got.Refused, want)
	}
}

// This is a search for differences, and Flink is wrong in some of them. So make flink-test does not
// run it. Each difference needs a person's judgment.
func TestRowsOfTheDialectAgainstFlink(t *testing.T) {
	flink := startFlink(t)
	for _, seed := range readVerdicts(t).accepted(testrun.Number(t, "WEIR_SEEDS", 100)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newDialectCase(seed)
			if c.arbitrary {
				t.Skip("the query has several correct results")
			}
			c.ttl = "0"

			files := map[string]string{}
			for _, r := range dialectInput(seed) {
				files[r.table] += c.value(r) + "\n"
			}
			tables, script := c.sources(), c.script("")
			for i, table := range tables {
				tables[i].lines = files[table.name]
				script = table.definition + ";\n" + script
			}

			got := describeRows(t, ask(t, script, files, query.Options{Final: true, JSON: true, Warn: quiet}))
			if got == failed {
				t.Skip("Weir has no rows")
			}

			answer := flink(t, questionFor(t, c.script(""), tables))
			if answer.Error != "" {
				t.Skip("Flink fails: ", answer.Error)
			}
			if want := describeRows(t, strings.Join(answer.Rows, "\n")); got != want {
				t.Errorf("%s %s\nWeir:\n%sFlink:\n%s", c.timeType, c.script(""), got, want)
			}
		})
	}
}
