package zone

import (
	"regexp"
	"strconv"
	"time"
)

// offsetName matches the fixed zones of Java, such as GMT+08:00, UTC-5 and +0530.
var offsetName = regexp.MustCompile(`^(?:GMT|UTC|UT)?([+-])(\d\d?)(?::?([0-5]\d))?$`)

// maxOffset is Java's limit, in minutes. It also bounds the names in the cache.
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
