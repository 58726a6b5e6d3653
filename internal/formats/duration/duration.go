// Package duration parses the durations of pipeline files, variables and flags: Go's syntax, with
// days and weeks added. It also formats durations for messages.
package duration

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

// Pattern is a regular expression that matches unsigned durations, for a JSON Schema.
const Pattern = `^(0|([0-9.]+(ns|us|µs|ms|s|m|h|d|w))+)$`

// hoursPer holds the units that time.ParseDuration lacks. A day is always 24 hours.
var hoursPer = map[string]int64{"d": 24, "w": 7 * 24}

// term matches a number and its unit.
var term = regexp.MustCompile(`([0-9.]+)([^0-9.]+)`)

// Parse is time.ParseDuration with the additional units d (24h) and w (7d), as in 1d12h.
func Parse(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	unsigned, negative := strings.CutPrefix(text, "-")
	if !negative {
		unsigned = strings.TrimPrefix(text, "+")
	}
	d, ok := sum(unsigned)
	if !ok {
		return 0, fmt.Errorf("%q is not a duration, expected one such as 500ms, 1m30s or 7d", text)
	}
	if negative {
		d = -d
	}
	return d, nil
}

// sum adds the terms of an unsigned duration. It reports false for bad syntax and for overflow.
func sum(text string) (total time.Duration, ok bool) {
	matched := 0
	for _, m := range term.FindAllStringSubmatch(text, -1) {
		number, unit, factor := m[1], m[2], int64(1)
		if hours, long := hoursPer[unit]; long {
			unit, factor = "h", hours
		}
		d, err := time.ParseDuration(number + unit)
		if err != nil || int64(d) > int64(math.MaxInt64-total)/factor {
			return 0, false
		}
		total += time.Duration(int64(d) * factor)
		matched += len(m[0])
	}
	// The search skips text that is no term, so the terms must add up to the whole length.
	return total, matched > 0 && matched == len(text)
}

// Flag is a command line flag that accepts what Parse accepts. It implements pflag.Value.
type Flag time.Duration

// NewFlag sets *d to value and returns a flag that stores into d.
func NewFlag(d *time.Duration, value time.Duration) *Flag {
	*d = value
	return (*Flag)(d)
}

// Set parses text into the flag.
func (f *Flag) Set(text string) error {
	d, err := Parse(text)
	if err == nil {
		*f = Flag(d)
	}
	return err
}

// String returns the value as Format does.
func (f *Flag) String() string { return Format(time.Duration(*f)) }

// Type returns the placeholder for help texts.
func (*Flag) Type() string { return "duration" }
