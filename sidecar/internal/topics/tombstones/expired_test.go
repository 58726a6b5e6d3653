package tombstones

import (
	"testing"
	"time"
)

func TestAConsentCoversOneOutage(t *testing.T) {
	stop := time.Now().Add(-48 * time.Hour)
	flag := (&ExpiredError{Table: "a", Since: stop.Add(-time.Minute), Latest: stop}).Loss()
	for _, c := range []struct {
		what, table, value string
		since              time.Time
		want               bool
	}{
		{"a partition with a lag", "a", flag, stop.Add(-time.Hour), true},
		{"the latest partition", "a", flag, stop, true},
		{"a later outage", "a", flag, stop.Add(time.Minute), false},
		{"another table", "b", flag, stop, false},
		{"the flag of another loss", "a", "a@ff0c21ab", stop, false},
		{"a flag without an ID", "a", "a", stop, false},
	} {
		if got := (&ExpiredError{Table: c.table, Since: c.since}).IsAccepted([]string{c.value}); got != c.want {
			t.Errorf("%s: accepted is %t", c.what, got)
		}
	}
}
