package sqleval

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

func TestAnIntegerColumnReadsANumberExactlyOrNotAtAll(t *testing.T) {
	for text, want := range map[string]any{
		"7.0": 7, "7e2": 700, `"-7"`: -7, "9007199254740993.0": 9007199254740993,
		"7.5": nil, "-0.1": nil, `"7.5"`: nil, "9223372036854775808": nil, "-1e19": nil,
	} {
		v, err := row.FromJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}

		got, err := convert(v, types.Of(types.BigInt))
		if (err != nil) != (want == nil) || err == nil && int(got.Int()) != want {
			t.Errorf("%s is read as %v (%v), want %v", text, got.Go(), err, want)
		}
	}
}

func TestTheLongestText(t *testing.T) {
	for _, form := range []string{"CHAR_LENGTH(LPAD('a', %d, 'b'))", "CHAR_LENGTH(RPAD('a', %d, 'b'))"} {
		if got := evaluate(t, fmt.Sprintf(form, function.MaxResult)); got != strconv.Itoa(function.MaxResult) {
			t.Errorf("%s at the limit: %s", form, got)
		}
		if got := evaluate(t, fmt.Sprintf(form, function.MaxResult+1)); !strings.HasPrefix(got, "error: ") {
			t.Errorf("%s above the limit: %s", form, got)
		}
	}
}

func TestGrowingResultsHaveALimit(t *testing.T) {
	for _, text := range []string{
		"REPEAT('ab', 9223372036854775807)", "REPEAT(BIG, 2)", "HEX(BIG)", "TO_BASE64(BIG)",
		"OVERLAY(BIG PLACING BIG FROM 1 FOR 1)", "PRINTF('%s%1$s', BIG)", "ARRAY_APPEND(ARRAY[BIG], BIG)",
		"ARRAY_JOIN(ARRAY['a', 'b', 'c'], BIG)", "JSON_STRING(REPEAT(CHR(1), 3000000))",
	} {
		got := evaluate(t, "("+strings.ReplaceAll(text, "BIG", "REPEAT('a', 13000000)")+") IS NULL")
		if !strings.Contains(got, "than 16MiB") {
			t.Errorf("%s: %s", text, got)
		}
	}
}

func TestExtremeAndInvalidArguments(t *testing.T) {
	extremes := strings.NewReplacer("LOWEST", "-9223372036854775808", "HIGHEST", "9223372036854775807")
	for _, c := range [][2]string{
		{"INSTR('aa', 'a', LOWEST) + INSTR('aa', 'a', HIGHEST) + INSTR('aa', 'a', 1, HIGHEST)", "0"},
		{"LOCATE('a', 'ba', LOWEST)", "2"},
		{"OVERLAY('abc' PLACING 'x' FROM 2 FOR HIGHEST) || REPEAT('', HIGHEST)", "ax"},
		{"ARRAY_SLICE(ARRAY[x], LOWEST, HIGHEST)", "[2]"},
		{"PRINTF('%,d %x', LOWEST, -1)", "-9,223,372,036,854,775,808 ffffffff"},
		{"ARRAY_POSITION(ARRAY[1.50, 0.00], -0.0) + ARRAY_POSITION(ARRAY[1e0, 2e0], x)", "4"},
		{"ARRAY_POSITION(ARRAY[CAST(2 AS DECIMAL(5))], x) + ARRAY_POSITION(ARRAY[x::DATE], x::TIMESTAMP)", "1"},
		{"INSTR('a', 'a', 1, 0)", "error: the fourth argument"},
		{"MAP_FROM_ARRAYS(ARRAY['a'], ARRAY[1, 2])", "error: MAP_FROM_ARRAYS has 1 keys"},
		{"JSON('{')", "error: the argument of JSON"},
		{"JSON_VALUE('[1]', '$[0]' DEFAULT 1 / 0 ON ERROR)", "1"},
		{"JSON_VALUE('[true]', '$[0]' RETURNING INT ERROR ON ERROR)", "error: "},
		{"JSON_VALUE('[true]', '$[0]' RETURNING INT ERROR ON EMPTY) IS NULL", "TRUE"},
		{"JSON_VALUE('[true]', '$[0]' RETURNING INT NULL ON ERROR) IS NULL", "TRUE"},
		{"TIMESTAMP '2026-01-01 00:00:00' + (INTERVAL '3' HOUR - INTERVAL '1' HOUR) = TIMESTAMP '2026-01-01 02:00:00'",
			"TRUE"},
		{"JSON_VALUE('1', '$' NULL)", "invalid: expected ON ERROR"},
		{"'a' SIMILAR TO 'a)(b'", "invalid: the pattern of SIMILAR TO"},
		{"'-_' SIMILAR TO '[a!-z][_]' ESCAPE '!'", "TRUE"},
		{"'2.0000000000000000000000000000000000000001' > x AND ' 1e40 ' > HIGHEST AND '-0.1' < 0", "TRUE"},
		{"'9007199254740993' > 9007199254740992 AND '1.499' < 1.5 AND x IN ('2.00')", "TRUE"},
		{"'2.5' BETWEEN NULL AND x", "FALSE"},
		{"'' > x", "error: a string is compared with a number"},
		{"'10' BETWEEN '9' AND 11", "invalid: BETWEEN cannot take"},
		{"SHA2('a', 1)", "invalid: SHA2 takes"},
		{"PRINTF('%tY', 1)", "invalid: PRINTF takes"},
		{"FROM_UNIXTIME(1, 'SSSSSS')", "invalid: FROM_UNIXTIME"},
	} {
		got, want := evaluate(t, extremes.Replace(c[0])), c[1]
		if got != want && !(strings.Contains(want, ": ") && strings.HasPrefix(got, want)) {
			t.Errorf("%s is %q, want %q", c[0], got, want)
		}
	}
}
