package function

import (
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/eval/regex"
	"github.com/weirstream/weir/topology/row"
)

// Special is a cheaper form of a call. It reports false for arguments that need Apply. It belongs to
// one goroutine, and never overwrites an earlier result.
type Special func(args []row.Value) (row.Value, bool)

// Specialize returns the cheaper form of the call, or nil if it has none.
func (c *Call) Specialize() Special {
	if c.specialize == nil {
		return nil
	}
	return c.specialize(c)
}

// formatByPeriod is a faster formatTime for a constant pattern and zone. A pattern such as %Y-%m-%d
// gives one text for a whole day, so the last result is reused for times in the same period. It
// returns nil for a pattern with fractions of a second. Only an int from 0 to record.MaxTime takes
// this path. It reads only the first argument.
func formatByPeriod(c *Call) Special {
	if slices.ContainsFunc(c.constants[1:], Arg.IsNull) {
		return nil
	}
	format, zone := c.constants[1].prepared.(*timeFormat), preparedOr(c.constants, 2, time.UTC)
	size := format.period().Milliseconds()
	if size == 0 {
		return nil
	}
	var from, to int64
	var last row.Value
	return func(args []row.Value) (row.Value, bool) {
		v, ms := args[0], args[0].Int()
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

// withCachedPatterns is the cheaper form of a function whose second argument is a regular
// expression. It takes that from a regex.Cache, whose patterns search faster, and need not be
// compiled for each record.
func withCachedPatterns(c *Call) Special {
	patterns, args := regex.NewCache(CompileRegexp), make([]Arg, len(c.constants))
	return func(values []row.Value) (row.Value, bool) {
		for i, v := range values {
			if !c.params[i].accepts(v.Kind()) {
				return v, false
			}
			args[i].Value = v
		}
		source := values[1].Text()
		if len(source) > maxCompiled {
			return row.Value{}, false
		}
		pattern, err := patterns.Get(source)
		if err != nil {
			return row.Value{}, false
		}

		args[1].prepared = pattern
		v, err := c.apply(args)
		return v, err == nil && len(v.Text()) <= MaxResult
	}
}

// extractByConstants is withCachedPatterns for regexExtract. If the pattern and the group are
// constants, it looks them up only once, because a lookup takes as long as a short search.
func extractByConstants(c *Call) Special {
	if slices.ContainsFunc(c.constants[1:], Arg.IsNull) {
		return withCachedPatterns(c)
	}
	pattern, err := regex.NewCache(CompileRegexp).Get(c.constants[1].Text())
	if err != nil {
		return nil
	}
	group, _ := groupOf(c.constants) // Bind has checked it
	return func(args []row.Value) (row.Value, bool) {
		text := args[0].Text()
		if args[0].Kind() != row.IsString || len(text) > MaxResult {
			return row.Value{}, false
		}
		return submatch(text, pattern.Find(text), group), true
	}
}
