package deadletter

import (
	"regexp"
	"strings"
)

// missedWindows captures how many of its windows a late record has missed, and how many it has. If
// the two differ, the remaining windows have counted the record.
var missedWindows = regexp.MustCompile(`, so (\d+) of its (\d+) windows had closed`)

// LegacyReason returns the reason of a dead letter that has no weir.reason, given its weir.error. It
// matches the wording that such dead letters have stored, and must not follow a change of Weir's
// messages.
func LegacyReason(message string) Reason {
	if !strings.HasPrefix(message, "the record is late: ") {
		return Failed
	}
	if m := missedWindows.FindStringSubmatch(message); m != nil && m[1] != m[2] {
		return PartlyLate
	}
	return Late
}
