package sqleval

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/facts/types"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// Flink lacks most of these calls, so the recorded results do not have them.
func TestFineTimesAndIntervals(t *testing.T) {
	times := strings.NewReplacer(
		"$first", "CAST('0000-01-01 00:00:00.000000001' AS TIMESTAMP(9 EXACT))",
		"$last", "CAST('9999-12-31 23:59:59.999999999' AS TIMESTAMP(9 EXACT))",
		"$t", "CAST('1969-12-31 23:59:59.999998500' AS TIMESTAMP(9 EXACT))")
	for _, c := range [][2]string{
		{"CAST($t AS TIMESTAMP(6 EXACT))", "1969-12-31 23:59:59.999998"},
		{"CAST($t AS TIMESTAMP(6))", "1969-12-31 23:59:59.999000"},
		{"CAST('2026-3-7 8:5:9.1234567' AS TIMESTAMP(6 EXACT))", "2026-03-07 08:05:09.123456"},
		{"x::TIMESTAMP(4 EXACT)", "1970-01-01 00:00:00.0020"},
		{"xxhash(x::TIMESTAMP(6 EXACT)) = xxhash(2) AND xxhash($t) <> xxhash(-1)", "TRUE"},
		{"INTERVAL (x + 1) HOURS", "+0 03:00:00.000"},
		{"interval BETWEEN day AND hour", "TRUE"},
		{"toMillis($t)", "-1"},
		{"DATE_FORMAT($first, 'uuuu SSSSSSSSS')", "0000 000000001"},
		{"$first + INTERVAL '59' DAY", "0000-02-29 00:00:00.000000001"},
		{"TIMESTAMPADD(NANOSECOND, 1, $last)", "error: the time is outside"},
		{"TIMESTAMPADD(NANOSECOND, -2, $first)", "error: the time is outside"},
		{"TIMESTAMPADD(MICROSECOND, 9223372036854775807, $t)", "error: the time is outside"},
		{"TIMESTAMPADD(SQL_TSI_FRAC_SECOND, 1501, $t)", "1970-01-01 00:00:00.000000001"},
		{"TIMESTAMPADD(MICROSECOND, -1, DATE '2026-01-01')", "2025-12-31 23:59:59.999999"},
		{"TIMESTAMPADD(CENTURY, x, DATE '2000-02-29')", "2200-02-28"},
		{"TIMESTAMPDIFF(MICROSECOND, DATE '1970-01-01', $t)", "-1"},
		{"TIMESTAMPDIFF(MICROSECOND, $first, $last)", "315569519999999999"},
		{"TIMESTAMPDIFF(NANOSECOND, $first, $last)", "error: "},
		{"TIMESTAMPDIFF(DECADE, $first, $last)", "999"},
		{"FLOOR($t TO MICROSECOND)", "1969-12-31 23:59:59.999998000"},
		{"CEIL($t TO MICROSECOND)", "1969-12-31 23:59:59.999999000"},
		{"ARRAY_CONTAINS(ARRAY[CAST($t AS TIMESTAMP(3))], $t)", "FALSE"},
		{"INTERVAL '2000' MICROSECOND", "+0 00:00:00.002"},
		{"INTERVAL '1' NANOSECOND", "invalid: the INTERVAL must be a whole number"},
		{"INTERVAL '1' DAY / x", "+0 12:00:00.000"},
		{"INTERVAL '1' DAY / 0.0", "error: division by zero"},
		{"-1.5 * INTERVAL '1' YEAR", "-1-06"},
		{"x::INTERVAL HOUR(2) TO SECOND(3) * 2e0", "+0 00:00:00.004"},
		{"INTERVAL '1' DAY < INTERVAL '1' MONTH", "invalid: < cannot take"},
		{"EXTRACT(YEAR FROM INTERVAL '1' DAY)", "invalid: an INTERVAL DAY TO SECOND has no part"},
	} {
		got := evaluate(t, times.Replace(c[0]))
		if isPrefix := strings.Contains(c[1], ": ") && strings.HasPrefix(got, c[1]); got != c[1] && !isPrefix {
			t.Errorf("%s is %s, want %s", c[0], got, c[1])
		}
	}
}

func FuzzFineReader(f *testing.F) {
	for _, text := range []string{
		"2026-01-31", "2026-01-31 08:00:00Z", "2026-01-31T08:00:00.5", "9999-12-31 23:59:59.999999999Z", "2026-02-30", "",
	} {
		f.Add(text, uint8(2))
	}
	f.Fuzz(func(t *testing.T, text string, digits uint8) {
		to := types.TimestampOf(types.Timestamp, 4+int(digits%6))
		out, x := new(fast.Register), &fast.Register{Value: row.OfString(text)}
		if !fineReader(out, x, to, func() bool { return false })() {
			return
		}
		if want, err := convert(x.Value, to); err != nil || out.Value != want {
			t.Errorf("%q is read as %s, want %s (%v)", text, out.Value.Text(), want.Text(), err)
		}
	})
}
