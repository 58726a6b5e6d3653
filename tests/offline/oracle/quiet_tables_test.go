package oracle

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/observe"
	"github.com/weirstream/weir/task"
)

// withQuietSource returns a pipeline whose operator op feeds the sink out, and whose operator aside
// feeds another. The sources with the prefix rows are tables.
func withQuietSource(operators string) string {
	text := "sources:\n"
	for _, name := range []string{"a", "b", "c", "rows_a", "rows_b"} {
		option := "on_late: drop"
		if strings.HasPrefix(name, "rows") {
			option = "table: true"
		}
		if slices.Contains(words(operators), name) {
			text += fmt.Sprintf("  %s: {topic: %[1]s, format: json, time: {from: t, disorder: 0s}, %s}\n", name, option)
		}
	}
	text += "operators:\n  " + strings.ReplaceAll(operators, "; ", "\n  ") + "\nsinks:\n  out: {from: op, topic: out}\n"
	if strings.Contains(operators, "aside:") {
		text += "  other: {from: aside, topic: other}\n"
	}
	return text
}

func words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,:;[]{}", r) })
}

// quietFinding returns the text of the verdict about quiet tables, or "".
func quietFinding(job *offline.Job) string {
	var stats []*task.Stats
	for i := range job.Plan().Subtasks {
		stats = append(stats, job.Stats(i))
	}
	s := jobstatus.Status{State: jobstatus.Running}
	observe.FillOperators(&s, job.Plan(), stats, func(string, int32) observe.Backlog { return observe.Backlog{} })
	for _, f := range jobstatus.VerdictOf(&s).Findings {
		if f.Kind == jobstatus.VerdictTableQuiet {
			return f.Text
		}
	}
	return ""
}

// The source b is quiet after its first record, and the others go on. Whether op waits for it is read
// from its results. Validation and the verdict must say the same.
func TestAWaitForAQuietSourceIsNamedIfAndOnlyIfResultsWait(t *testing.T) {
	const (
		window = "key: id, window: {size: 1m}, aggregate: {n: count()}"
		aside  = "; aside: {from: b, " + window + "}"
		tables = "op: {from: rows_a, key: key, join: {with: rows_b, type: left}}"
		top    = "op: {from: [a, b], key: id, top: {n: 1, by: t}}"
		count  = "key: id, aggregate: {n: count()}"
	)
	for name, c := range map[string]struct {
		operators string
		waits     bool
	}{
		"a count that sorts":  {"op: {from: [a, b], " + count + "}", true},
		"a count with a TTL":  {"op: {from: [a, b], ttl: 1d, " + count + "}" + aside, false},
		"a top":               {top, false},
		"a top and a window":  {top + aside, false},
		"a join of tables":    {tables, false},
		"a table of versions": {tables + "; aside: {from: c, key: id, join: {with: rows_b, at: as_of}}", true},
		"a count of windows": {
			"v: {from: a, " + window + "}; w: {from: b, " + window + "}; " +
				"op: {from: [v, w], key: key, ttl: 1d, aggregate: {n: count()}}", true,
		},
		"a window after a regular join": {
			"j: {from: a, key: group, join: {with: b, key: group, ttl: 1d, select: {id: left.id}}}; " +
				"op: {from: j, " + window + "}", true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			text := withQuietSource(c.operators)
			job := start(t, text, 2, nil)
			for _, second := range []int64{1, 600, 1200} {
				for _, s := range job.Plan().Sources {
					if e := of(s.Name, at(0, second)); second == 1 || !strings.HasSuffix(s.Name, "b") {
						e.fields["group"] = 1
						send(t, job, e)
					}
				}
			}
			for range 4 {
				wait(t, job, time.Minute)
			}

			// A result of the second record has its time, or the end of its window.
			waits := true
			for _, r := range job.Output("out") {
				waits = waits && r.Timestamp < 600_000
			}
			listed := compile(t, text).DefaultWaits(func(source string) bool { return strings.HasSuffix(source, "b") })
			finding := quietFinding(job)
			isListed := slices.Contains(listed.Operators, "op")
			isNamed := regexp.MustCompile(`\bop\b`).MatchString(finding)
			if waits != c.waits || isListed != waits || isNamed != waits {
				t.Errorf("op waits: %t, want %t; validation lists %v; the verdict says %q",
					waits, c.waits, listed.Operators, finding)
			}
		})
	}
}
