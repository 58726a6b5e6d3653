package function

import (
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

// Special is a cheaper form of a call, which takes only the first argument. It reports false for a
// value that needs Apply. It belongs to one goroutine, and never overwrites an earlier result.
type Special func(first row.Value) (row.Value, bool)

// Specialize returns the cheaper form of the call. It returns nil unless the function has such a
// form, and all arguments but the first are constants. c.constants has null for an argument that is
// not a constant.
func (c *Call) Specialize() Special {
	if c.specialize == nil || slices.ContainsFunc(c.constants[1:], Arg.IsNull) {
		return nil
	}
	return c.specialize(c.constants)
}

// formatByPeriod is a faster formatTime for a constant pattern and zone. A pattern such as %Y-%m-%d
// gives one text for a whole day, so the last result is reused for times in the same period. It
// returns nil for a pattern with fractions of a second. Only an int from 0 to record.MaxTime takes
// this path.
func formatByPeriod(constants []Arg) Special {
	format, zone := constants[1].prepared.(*timeFormat), preparedOr(constants, 2, time.UTC)
	size := format.period().Milliseconds()
	if size == 0 {
		return nil
	}
	var from, to int64
	var last row.Value
	return func(v row.Value) (row.Value, bool) {
		ms := v.Int()
		if v.Kind() != row.IsInt || ms < 0 || ms > record.MaxTime {
			return v, false
		}
		if ms < from || ms >= to {
			t := time.UnixMilli(ms).In(zone)
			last = row.OfText(slices.Clip(format.format(t)))
			from, to = periodOf(t, size)
		}
		return last, true
	}
}

// periodOf returns the start and the end of the local day, hour, minute or second that contains t,
// depending on size. If the zone changes its offset in that period, as for daylight saving time,
// the range is cut at the change, because the text may differ beyond it. size and the results are
// in milliseconds.
func periodOf(t time.Time, size int64) (from, to int64) {
	_, offset := t.Zone()
	from = t.UnixMilli() - ((t.UnixMilli()+int64(offset)*1000)%size+size)%size
	to = from + size
	start, end := t.ZoneBounds()
	if !end.IsZero() {
		to = min(to, end.UnixMilli())
	}
	return max(from, start.UnixMilli()), to
}

// period returns the unit of local time within which the text stays the same, or 0 for none. It
// removes the pattern's directive letters unit by unit, from days to seconds. The unit that removes
// the last of them is the finest one that the pattern shows.
func (f *timeFormat) period() time.Duration {
	letters, _ := lettersOf(f.pattern, formattedDirectives) // the pattern is checked
	for _, unit := range []struct {
		letters string
		size    time.Duration
	}{{"YymdejaAbBFGVuzZ%", 24 * time.Hour}, {"HIp", time.Hour}, {"M", time.Minute}, {"STs", time.Second}} {
		for _, letter := range unit.letters {
			letters = strings.ReplaceAll(letters, string(letter), "")
		}
		if letters == "" {
			return unit.size
		}
	}
	return 0
}

// extractByMatcher is a faster regexExtract for the simple patterns that a matcher supports. It
// returns nil for the others.
func extractByMatcher(constants []Arg) Special {
	re := constants[1].prepared.(*pattern)
	group, _ := groupOf(constants) // Bind has checked it
	m := newMatcher(re.String(), group)
	if m == nil {
		return nil
	}
	return func(v row.Value) (row.Value, bool) {
		if v.Kind() != row.IsString || len(v.Text()) > MaxResult {
			return v, false
		}
		text, ok := re.searched(v.Text())
		if !ok {
			return row.Value{}, true
		}
		return m.extract(text)
	}
}

// replaceByMatcher is a faster regexReplace for the simple patterns that a matcher supports, and a
// short replacement without references to groups, such as $1.
func replaceByMatcher(constants []Arg) Special {
	const sharedBytes = 4 << 10 // results share an allocation
	m, literal := newMatcher(constants[1].prepared.(*pattern).String(), 0), constants[2].Text()
	if m == nil || len(literal) > maxSimplePattern || slices.Contains(literal, '$') {
		return nil
	}

	var free []byte
	return func(v row.Value) (row.Value, bool) {
		if v.Kind() != row.IsString || len(v.Text()) > matcherBudget {
			return v, false
		}
		if cap(free) <= len(v.Text()) {
			free = make([]byte, 0, sharedBytes)
		}
		text, ok := m.appendReplaced(free, v.Text(), literal)
		free = text[len(text):]
		return row.OfText(text), ok
	}
}
