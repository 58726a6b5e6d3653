package render

import (
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// scheduleText describes the scheduled savepoints in one line: the schedule, the newest savepoint,
// the one in progress, and any failures.
func scheduleText(sc Screen, p *jobstatus.SavepointSchedule) string {
	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)).Round(time.Second) }
	text := fmt.Sprintf("every %v to %s", duration.Format(seconds(p.IntervalSeconds)), p.Store)
	if p.Newest != "" {
		text += fmt.Sprintf(", newest %s, %v old", p.Newest, duration.Format(seconds(p.AgeSeconds)))
	} else if p.Active { // only the coordinator knows the newest savepoint
		text += ", none yet"
	}
	if p.Creating != "" {
		text += ", creating " + p.Creating
	}
	if p.Failures > 0 {
		text += ", " + Count(int(p.Failures), "failure")
	}
	if p.Error != "" {
		text += "; " + sc.Paint(Red, "failing") + ": " + p.Error
	}
	return text
}
