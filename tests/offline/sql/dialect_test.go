package sql

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sql/syntax"
)

const verdictsFile, gapsFile = "testdata/flink/verdicts.json", "testdata/flink/gaps"

// verdicts tells which of the first seeds of newDialectCase Flink refuses.
type verdicts struct {
	Generator string   `json:"generator"`
	Seeds     uint64   `json:"seeds"`
	Refused   []uint64 `json:"refused"`
}

// generatorDigest changes when the seeds get other queries.
func generatorDigest() string {
	text := fmt.Append(nil, dialectForms, clockForms, dialectPhrases, dialectWindows)
	for seed := range uint64(20) {
		text = append(text, newDialectCase(firstClockSeed+seed).onKafka(intoResults)...)
		text = append(text, newDialectCase(seed).onKafka(intoResults)...)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}

func storedVerdicts(t *testing.T) (v verdicts) {
	text, err := os.ReadFile(verdictsFile)
	must(t, err)
	must(t, json.Unmarshal(text, &v))
	return v
}

// readVerdicts also checks that the verdicts are about the queries of this generator.
func readVerdicts(t *testing.T) verdicts {
	v := storedVerdicts(t)
	if digest := generatorDigest(); v.Generator != digest {
		t.Fatalf("%s is not for the generator %s; run make flink-test RECORD=1", verdictsFile, digest)
	}
	return v
}

// seedRange returns the bounds of WEIR_SEEDS seeds, which begin with WEIR_FIRST_SEED.
func seedRange(t *testing.T, defaultCount uint64) (first, end uint64) {
	first = testrun.Number(t, "WEIR_FIRST_SEED", 0)
	return first, first + testrun.Seeds(t, defaultCount)
}

// accepted returns the seeds of a range that Flink accepts.
func (v verdicts) accepted(first, end uint64) (seeds []uint64) {
	for seed := first; seed < min(end, v.Seeds); seed++ {
		if !slices.Contains(v.Refused, seed) {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// readGaps returns the seeds that Weir is known to refuse.
func readGaps(t *testing.T) (seeds []uint64) {
	text, err := os.ReadFile(gapsFile)
	must(t, err)
	for line := range strings.Lines(string(text)) {
		numbers, _, _ := strings.Cut(line, "#")
		for number := range strings.FieldsSeq(numbers) {
			seed, err := strconv.ParseUint(number, 10, 64)
			must(t, err)
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// asJob returns the error of the script with its sink.
func (c dialectCase) asJob() error {
	_, err := config.Parse("job.sql", []byte(c.onKafka(intoResults)), nil)
	return err
}

// asQuery returns the error of EXPLAIN without the sink.
func (c dialectCase) asQuery(t *testing.T) error {
	parts := []query.Part{{Name: "query", Text: syntax.Source(c.onKafka("EXPLAIN "))}}
	return query.Run(t.Context(), query.Options{Parts: parts, Out: io.Discard, Warn: quiet})
}

func TestWeirAcceptsWhatFlinkAccepts(t *testing.T) {
	seeds, gaps := readVerdicts(t).accepted(seedRange(t, 50)), readGaps(t)

	var jobs, queries int
	for _, seed := range seeds {
		c := newDialectCase(seed)
		jobErr, queryErr := c.asJob(), c.asQuery(t)
		if jobErr != nil {
			jobs++
		}
		if queryErr != nil {
			queries++
		}

		switch refused, known := jobErr != nil || queryErr != nil, slices.Contains(gaps, seed); {
		case refused && !known:
			t.Errorf("seed %d:\n%s\nas a job: %v\nas a query: %v", seed, c.script(intoResults), jobErr, queryErr)
		case known && !refused:
			t.Errorf("seed %d is accepted; remove it from %s", seed, gapsFile)
		}
	}

	t.Logf("of %d queries, Weir refuses %d with a sink and %d without", len(seeds), jobs, queries)
}
