package sql

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/query"
)

// recordedTimes has a line for each call of timeJobs: the zone, the call, and Flink's result for each row.
const recordedTimes = "testdata/flink/time_functions.tsv"

// results turns the JSON rows of j.script into the cells of recordedTimes.
func (j *timeJob) results(t *testing.T, calls, rows []string) (lines [][]string) {
	for _, call := range calls {
		lines = append(lines, append([]string{j.zone, call}, slices.Repeat([]string{"error"}, len(j.rows))...))
	}
	for _, text := range rows {
		var values map[string]json.RawMessage
		if json.Unmarshal([]byte(text), &values) != nil {
			t.Fatal(rows)
		}
		id, err := strconv.Atoi(string(values["id"]))
		must(t, err)
		for i := range calls {
			lines[i][2+id] = strings.Trim(string(values[fmt.Sprint("c", i)]), `"`)
		}
	}
	return lines
}

// timeCell is a result in which Weir differs from Flink.
type timeCell struct {
	timeRow
	zone, weir, flink string
}

// timeDifference explains some cells. topic is from its row in the manual, and calls is a pattern.
type timeDifference struct {
	topic, calls string
	covers       func(timeCell) bool
}

func TestFunctionsOfTimeAgreeWithFlink(t *testing.T) {
	text, err := os.ReadFile(recordedTimes)
	must(t, err)
	recorded, seen := strings.Split(string(text), "\n"), map[string]int{}

	for _, j := range timeJobs() {
		table := j.table()
		rows := ask(t, table.definition+";\n"+j.script(j.calls), map[string]string{table.name: table.lines},
			query.Options{Final: true, JSON: true, Warn: quiet})
		for _, got := range j.results(t, j.calls, slices.Collect(strings.Lines(rows))) {
			want := strings.Split(recorded[0], "\t")
			if len(want) != len(got) || want[1] != got[1] {
				t.Fatalf("%s is not recorded; run make flink-test RECORD=1", got[1])
			}
			recorded = recorded[1:]
			for i, r := range j.rows {
				seen[explainCell(t, got[1], timeCell{r, j.zone, got[2+i], want[2+i]})]++
			}
		}
	}
	t.Log(seen)
	wantListedDifferences(t, seen)
}

// explainCell returns the topic of a difference, or "equal".
func explainCell(t *testing.T, call string, c timeCell) string {
	if c.weir == c.flink {
		return "equal"
	}
	for _, d := range timeDifferences {
		if regexp.MustCompile(d.calls).MatchString(call) && d.covers(c) {
			return d.topic
		}
	}
	t.Errorf("%s in %s with t=%s u=%s n=%d is %s, want %s", call, c.zone, c.T, c.U, c.N, c.weir, c.flink)
	return "wrong"
}

func wantListedDifferences(t *testing.T, seen map[string]int) {
	var manual string
	for _, page := range []string{"sql.md", "sql-functions.md"} {
		text, err := os.ReadFile("../../../docs/reference/" + page)
		must(t, err)
		_, differences, _ := strings.Cut(string(text), "## Differences from Flink")
		manual += differences
	}
	for _, d := range timeDifferences {
		if seen[d.topic] == 0 || !strings.Contains(manual, d.topic) {
			t.Errorf("the difference %q does not occur, or is not in the manual", d.topic)
		}
	}
}

var timeDifferences = []timeDifference{
	{"`ABS` of an `INTERVAL`", `^ABS|^DATE_FORMAT.* Z'`, func(c timeCell) bool { return c.flink == "error" }},
	{"`EXTRACT(EPOCH", `EPOCH FROM l`, func(c timeCell) bool {
		return c.zone != "UTC" && c.weir == fmt.Sprint(c.at.Unix())
	}},
	{"before 1970", `^(CAST|EXTRACT|DAYOF|WEEK|HOUR|MINUTE|SECOND).*\b[tl]\b`, func(c timeCell) bool { return c.E < 0 }},
	{"7 or 8 digits", `^CAST.*\([78]\)`, func(c timeCell) bool {
		return strings.HasPrefix(c.flink, strings.Trim(c.weir, "Z"))
	}},
	{"on the first day", `^CEIL.*(WEEK|MONTH|QUARTER|YEAR)`, func(c timeCell) bool {
		return strings.Trim(c.flink, "Z") < c.T && c.weir > c.T
	}},
	{"`CEIL` to `DECADE`", `^CEIL.*(DECADE|CENTURY|MILLENNIUM)`, func(c timeCell) bool { return c.weir == c.D }},
	{"`FLOOR(t TO DAY)`", `^(FLOOR|CEIL)\(l`, timeCell.differsByAChangeOfClocks},
	{"`XXX` in UTC", `XXX`, func(c timeCell) bool { return strings.ReplaceAll(c.weir, "+00:00", "Z") == c.flink }},
	{"in months, backwards", `^TIMESTAMPDIFF.*MONTH`, func(c timeCell) bool { return c.U < c.T }},
	{"A repeated local time", `^(UNIX|CONVERT)`, func(c timeCell) bool {
		return strings.HasPrefix(c.S, "2026-10-25 02")
	}},
	{"A skipped local time", `^(UNIX|CONVERT)`, func(c timeCell) bool { return strings.HasPrefix(c.S, "2026-03-29 02") }},
}

// differsByAChangeOfClocks reports whether Flink has used the offset of the argument for the result.
func (c timeCell) differsByAChangeOfClocks() bool {
	zone, _ := time.LoadLocation(c.zone)
	weir, _ := time.Parse(time.DateTime+"Z", c.weir)
	flink, _ := time.Parse(time.DateTime+"Z", c.flink)
	_, before := c.at.In(zone).Zone()
	_, after := weir.In(zone).Zone()
	return before != after && flink.Unix()-weir.Unix() == int64(after-before)
}
