package schemas

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

// The tests in the files copy_random_*_test.go draw a schema and values for it. A script copies them
// between two tables with that schema, once with the columns from the schema and once with declared
// ones. Another library of the format must find each copy equal to its original, unless the script is
// refused before it starts.

// drawn is a schema with its values.
type drawn struct {
	// options are those of both tables, and each entry of columns is a way to declare them.
	options  string
	columns  []string
	payloads [][]byte
	// schema is the text of an Avro schema or a JSON Schema.
	schema string
	// differ returns why a payload is no copy of the original, or "".
	differ func(original, copied []byte) string
}

const drawnValues = 12

func checkCopies(t *testing.T, draw func(*testing.T, *rand.Rand) drawn) {
	copies, refusals := 0, 0
	for seed := range testrun.Seeds(t, 250) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			d := draw(t, rand.New(rand.NewPCG(seed, 1)))
			for _, columns := range append(d.columns, "") {
				script := table("in", columns, d.options) + table("out", columns, d.options) +
					"INSERT INTO `out` SELECT * FROM `in`;"
				if _, err := loadScript(t, "job.sql", script); err != nil {
					t.Logf("%s\nis refused: %v", script, err)
					refusals++
					continue
				}
				copies++
				d.check(t, script)
			}
		})
	}
	if refusals > copies/5 {
		t.Errorf("%d scripts are refused, and only %d run", refusals, copies)
	}
}

func (d drawn) check(t *testing.T, script string) {
	t.Helper()
	j := startScript(t, "job.sql", script)
	j.send(values(d.payloads...)...)
	if err := j.Commit(t.Context()); err != nil || len(j.Output("out")) != len(d.payloads) {
		t.Fatalf("%s\nhas copied %d of %d records: %v", script, len(j.Output("out")), len(d.payloads), err)
	}
	for i, r := range j.Output("out") {
		if why := d.differ(d.payloads[i], r.Value); why != "" {
			t.Fatalf("%s\n%s", script, why)
		}
	}
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// drawText returns a text, which may look like a value of another type.
func drawText(r *rand.Rand) string {
	return pick(r, "", "a", "5", "null", "true", "NaN", `{"a":1}`, "2026-01-31", "é\"\\\n\x00😀", fmt.Sprint(r.Uint64()))
}

func drawInt(r *rand.Rand, bits int) int64 {
	return pick(r, 0, 1, -1, 1<<63-1, -1<<63, int64(r.Uint64()), int64(r.Uint64())>>r.IntN(64)) >> (64 - bits)
}

// drawMillis returns a time in the years 1 to 9999, which SQL has.
func drawMillis(r *rand.Rand) int64 {
	const first, end = -62135596800000, 253402300800000
	return pick(r, 0, -1, first, end-1, first+r.Int64N(end-first), r.Int64N(2e12))
}

func sqlText(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }
