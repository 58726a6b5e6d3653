package storeio

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

func TestABacklogShowsUntilTheCleanupCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Cleanup
		expect := func(want string) {
			t.Helper()
			var s jobstatus.Status
			c.Fill(&s)
			if got := fmt.Sprint(s.Warnings); !strings.Contains(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}

		began := time.Now()
		c.Backlog.Committed(10)
		expect("[]")
		time.Sleep(maxCleanupLag)
		c.Backlog.Committed(70)
		expect("checkpoint 9 of 70")
		c.Backlog.Collected(10, began)
		expect("checkpoint 10 of 70")
		c.Backlog.Collected(70, time.Now())
		time.Sleep(time.Hour) // an idle job
		expect("[]")
		c.Backlog.Committed(71)
		expect("[]")
		c.Backlog.Reset()
		time.Sleep(time.Hour)
		expect("[]")
	})
}
