package sqleval

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

func randomJoin(random *rand.Rand, parts []string, most int) (text string) {
	for range random.IntN(most + 1) {
		text += parts[random.IntN(len(parts))]
	}
	return text
}

// The general path searches with package regexp.
func TestPatternShortcutsAgreeWithTheGeneralPath(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	patterns := strings.Fields(`a b é % _ ! ( . ^ $ | (a|b) (b*) [^a]+ \b (?i)`)
	characters := strings.Split("aaabbAé $1\n\xff", "")
	for _, text := range []string{
		"REGEXP(s, p)", "REGEXP_SUBSTR(s, p)", "REGEXP_EXTRACT(s, p)", "REGEXP_EXTRACT(s, p, id)", "REGEXP_REPLACE(s, p, r)",
		"REGEXP_COUNT(s, p)", "REGEXP_INSTR(s, p)", "REGEXP_EXTRACT_ALL(s, p)", "REGEXP_EXTRACT_ALL(s, p, id)",
		"s SIMILAR TO p", "s SIMILAR TO p ESCAPE '!'", "regexExtract(s, p)", "regexExtract(s, p, id)",
		"regexExtract('ab', '(?P<a>b)', ENCODE(p, 'UTF-8'))", "regexReplace(s, p, r)", "REGEXP_REPLACE(s, '(a)|$', '$1')",
		"s LIKE 'a%b%'", "REGEXP(s, NULL)",
	} {
		var record columns
		general, invalid := Compile(bindColumns(t, text), func(e *expr.Expr) Eval {
			return func(*Frame) (row.Value, error) { return record[e.Name], nil }
		})
		if invalid != nil {
			t.Fatal(invalid)
		}

		run := fastPath(t, text)
		for i := range 400 {
			record = columns{
				"s": row.OfString(randomJoin(random, characters, 8)), "p": row.OfString(randomJoin(random, patterns, 3)),
				"r": row.OfString(randomJoin(random, characters, 3)), "id": row.OfInt(random.Int64N(4) - 1),
			}
			switch i % 40 {
			case 0, 1, 2, 3:
				delete(record, []string{"s", "p", "r", "id"}[i%40])
			case 4:
				record["p"] = row.OfString(strings.Repeat("a", maxPattern+1))
			}

			want, err := general(&Frame{})
			if got, ok := run(record); ok != (err == nil) || ok && got != want {
				t.Fatalf("%s of %v is %v, %v; want %v, %v", text, record, got, ok, want, err)
			}
		}
	}
}

func TestComputedPatternsAreNotCompiledForEachRecord(t *testing.T) {
	records := []columns{
		{"s": row.OfString("abc"), "p": row.OfString("a_c")}, {"s": row.OfString("abc"), "p": row.OfString("abc")},
	}
	for _, text := range []string{
		"s LIKE p", "s ILIKE p", "s SIMILAR TO p", "REGEXP(s, p)", "REGEXP_SUBSTR(s, p)", "REGEXP_EXTRACT(s, p)",
		"REGEXP_REPLACE(s, p, '')", "REGEXP_COUNT(s, p)", "REGEXP_INSTR(s, p)", "REGEXP_EXTRACT_ALL(s, p)",
		"regexExtract(s, p)", "regexReplace(s, p, '')",
	} {
		run := fastPath(t, text)
		allocations := testing.AllocsPerRun(10, func() {
			for _, record := range records {
				run(record)
			}
		})
		if allocations > 4 {
			t.Errorf("%s takes %v allocations for two records", text, allocations)
		}
	}
}
