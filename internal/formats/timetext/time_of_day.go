package timetext

import (
	"strings"
	"time"
)

var timeOfDayLayouts = [...]string{"15", "15:4", "15:4:5"}

// ParseTimeOfDay returns the milliseconds since midnight of a text such as 08:30 or 08:30:00.25.
// It cuts off further digits.
func ParseTimeOfDay(text string) (millis int64, ok bool) {
	layout := timeOfDayLayouts[min(strings.Count(text, ":"), 2)]
	t, err := time.Parse(layout, text)
	return t.Sub(t.Truncate(24 * time.Hour)).Milliseconds(), err == nil
}
