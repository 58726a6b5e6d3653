package timetext

import "time"

// IsRecent reports whether n units after 1970 are a time from 1990 to 2100. A number is recent in at most
// one of seconds, milliseconds, microseconds and nanoseconds, which is then its likely unit.
func IsRecent(n int64, unit time.Duration) bool {
	const first, end = 631_152_000 * time.Second, 4_102_444_800 * time.Second
	return n >= int64(first/unit) && n < int64(end/unit)
}
