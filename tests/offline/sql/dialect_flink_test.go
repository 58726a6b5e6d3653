//go:build flink

package sql

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
)

// lookupOptions matches the options of the table that is looked up in processing time. Flink cannot
// do that in a topic, so it gets the connector of PlannedLookup.java.
var lookupOptions = regexp.MustCompile(`WITH \(.*'topic' = 'prices'.*\)`)

// Flink plans each query with its sink. Nothing runs.
func TestFlinkGivesTheRecordedVerdicts(t *testing.T) {
	recorded := storedVerdicts(t)
	first, end := seedRange(t, recorded.Seeds)
	if first > recorded.Seeds {
		t.Fatalf("the verdicts would have a gap; set WEIR_FIRST_SEED to at most %d", recorded.Seeds)
	}

	got := verdicts{Seeds: max(end, recorded.Seeds), Generator: generatorDigest()}
	got.Refused = slices.DeleteFunc(slices.Clone(recorded.Refused), func(seed uint64) bool {
		return first <= seed && seed < end
	})

	flink := startFlink(t)
	for seed := first; seed < end; seed++ {
		script := newDialectCase(seed).onKafka(intoResults)
		q := questionFor(t, lookupOptions.ReplaceAllString(script, "WITH ('connector' = 'planned-lookup')"), nil)
		q.PlanOnly = true
		if answer := flink(t, q); answer.Error != "" {
			t.Logf("%d: %.150q", seed, answer.Error)
			got.Refused = append(got.Refused, seed)
		}
	}
	slices.Sort(got.Refused)

	if flag.Lookup("rewrite").Value.String() == "true" {
		text, err := json.Marshal(got)
		must(t, err)
		must(t, os.WriteFile(verdictsFile, append(text, '\n'), 0o600))
	}

	if want := readVerdicts(t).Refused; !slices.Equal(got.Refused, want) {
		t.Errorf("Flink refuses the seeds %v, want %v", got.Refused, want)
	}
}

// This is a search for differences, and Flink is wrong in some of them. So make flink-test does not
// run it. Each difference needs a person's judgment.
func TestRowsOfTheDialectAgainstFlink(t *testing.T) {
	flink := startFlink(t)
	for _, seed := range readVerdicts(t).accepted(seedRange(t, 100)) {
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
