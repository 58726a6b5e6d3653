package zone

import (
	"regexp"
	"strconv"
	"time"
)

// offsetName matches the fixed zones of Java, such as GMT+08:00, UTC-5 and +0530.
var offsetName = regexp.MustCompile(`^(?:GMT|UTC|UT)?([+-])(\d\d?)(?::?([0-5]\d))?$`)

// maxOffset is the largest offset from UTC that Java accepts, in minutes. Load caches every valid
// name, so this limit also bounds the size of that cache.
const maxOffset = 18 * 60

// fixed returns the zone for a name that is an offset from UTC, or nil. A plus sign means east.
func fixed(name string) *time.Location {
	m := offsetName.FindStringSubmatch(name)
	if m == nil {
		return nil
	}

	hours, _ := strconv.Atoi(m[2])
	minutes, _ := strconv.Atoi(m[3]) // absent minutes give zero
	minutes += 60 * hours
	if minutes > maxOffset {
		return nil
	}

	if m[1] == "-" {
		minutes = -minutes
	}
	return time.FixedZone(name, 60*minutes)
}
