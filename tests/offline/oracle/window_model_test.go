package oracle

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

// windowShape is a window definition in milliseconds. gap is 0 for fixed windows.
type windowShape struct{ size, every, offset, gap int64 }

// windowAtRandom returns tumbling windows, hopping windows or sessions.
func windowAtRandom(random *rand.Rand) windowShape {
	w := windowShape{size: 1 + random.Int64N(60), offset: random.Int64N(200) - 100}
	switch random.IntN(4) {
	case 0:
		return windowShape{gap: 1 + random.Int64N(12)}
	case 1:
		w.every = w.size
	default:
		w.every = 1 + random.Int64N(w.size)
	}
	return w
}

func (w windowShape) String() string {
	if w.gap > 0 {
		return fmt.Sprintf("{gap: %dms}", w.gap)
	}
	return fmt.Sprintf("{size: %dms, every: %dms, offset: %dms}", w.size, w.every, w.offset)
}

// windowGroup holds the records of one key and window, in the order in which they are due.
type windowGroup struct {
	key        string
	start, end int64
	events     []event
}

// row returns fields with the bounds of the window.
func (g windowGroup) row(fields map[string]any) map[string]any {
	fields["window_start"], fields["window_end"] = g.start, g.end
	return fields
}

// group assigns events to windows by trying every start. closed has the windows by their ends, and
// updates has each window after each of its records.
func (w windowShape) group(events []event) (closed, updates []windowGroup, late []event) {
	for _, e := range inOrder(events) {
		if e.fields == nil {
			continue
		}
		join := func(start, end int64, belongs func(windowGroup) bool) {
			i := slices.IndexFunc(closed, func(g windowGroup) bool { return g.key == e.key && belongs(g) })
			if i < 0 {
				i, closed = len(closed), append(closed, windowGroup{key: e.key, start: start, end: end})
			}
			closed[i].start, closed[i].end = min(closed[i].start, start), max(closed[i].end, end)
			closed[i].events = append(closed[i].events, e)
			updates = append(updates, closed[i])
		}
		continues := func(g windowGroup) bool {
			near := func(other event) bool { return max(other.time-e.time, e.time-other.time) <= w.gap }
			return g.key == e.key && g.end >= e.due && slices.ContainsFunc(g.events, near)
		}
		missed := w.gap > 0 && e.time+w.gap < e.due && !slices.ContainsFunc(closed, continues)
		if w.gap > 0 && !missed {
			join(e.time, e.time+w.gap, continues)
		}
		for start := e.time - w.size + 1; start <= e.time; start++ {
			switch {
			case (start-w.offset)%w.every != 0:
			case start+w.size <= e.due:
				missed = true
			default:
				join(start, start+w.size, func(g windowGroup) bool { return g.start == start })
			}
		}
		if missed {
			late = append(late, e)
		}
	}
	slices.SortStableFunc(closed, func(a, b windowGroup) int { return int(a.end - b.end) })
	return closed, updates, late
}

// result returns the row of a closed window as the input of the next operator.
func (w windowShape) result(g windowGroup, fields map[string]any) event {
	at := g.end - 1
	if w.gap > 0 {
		at = g.end
	}
	return event{source: g.key, key: g.key, fields: g.row(fields), time: at, due: at}
}

// windowInput returns records with the fields n, s and d, each of which may be absent.
func windowInput(random *rand.Rand, disorder int64) []event {
	return generate(random, stream{source: "a", partitions: 3, count: 120, start: -120, step: 8,
		disorder: disorder, keys: 3,
		fields: func(random *rand.Rand, value map[string]any) {
			if random.IntN(4) > 0 {
				value["n"] = random.IntN(21) - 10
			}
			if random.IntN(4) > 0 {
				value["s"] = strings.Repeat("x", random.IntN(2)*70) + fmt.Sprint(random.IntN(6))
			}
			if random.IntN(4) > 0 {
				value["d"] = json.Number(fmt.Sprintf("%d.%02d", random.IntN(5), random.IntN(100)))
			}
		}})
}

func windowSource(disorder int64) string {
	return fmt.Sprintf(`
sources:
  a: {topic: a, format: json, time: {from: t, disorder: %dms, idle: never}, on_late: dead_letter, late_topic: late}`,
		disorder)
}

// windowValues returns the values of a field that are not null.
func windowValues[T any](events []event, field string) (values []T) {
	for _, e := range events {
		if v, ok := e.fields[field].(T); ok {
			values = append(values, v)
		}
	}
	return values
}

func windowDistinct[T comparable](values []T) int {
	set := map[T]bool{}
	for _, v := range values {
		set[v] = true
	}
	return len(slices.Collect(maps.Keys(set)))
}

func windowExpectLate(t *testing.T, job *offline.Job, late []event) {
	t.Helper()
	want := rows{}
	for _, e := range late {
		want.add(e.key, e.fields)
	}
	expect(t, "late records", output(t, job, "late").sorted(), want.sorted())
}
