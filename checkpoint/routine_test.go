package checkpoint

import (
	"testing"
	"time"
)

func TestOnlyBackupsAreNotRoutine(t *testing.T) {
	older, newest := ScheduledName(time.Unix(1e9, 0)), ScheduledName(time.Unix(2e9, 0))
	all := []string{older, newest, "upgrade-20260101-120000-ab27", "v1"}
	for name, want := range map[string]bool{
		older: true, all[2]: true, "upgrade-checkpoint-12-0123abcd": true,
		newest: false, "v1": false, "": false, "upgrade-to-v2": false, "upgrade-20260101": false,
	} {
		if got := IsRoutine(name, all); got != want {
			t.Errorf("IsRoutine(%q) is %v", name, got)
		}
	}
}
