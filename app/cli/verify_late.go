package cli

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file has what weir verify says of late records. late.go in package upgrade explains it.

const countLate = "count-late"

// countLateFlag adds the flag by which weir rebuild and weir verify count late records.
func countLateFlag(f *pflag.FlagSet, delay *time.Duration) {
	f.Var(duration.NewFlag(delay, 0), countLate,
		"count the records that have come up to this much out of order, such as 2h")
}

// checkCountLate refuses a negative delay.
func checkCountLate(delay time.Duration) error {
	if delay < 0 {
		return fmt.Errorf("--%s %v: must be positive", countLate, duration.Format(delay))
	}
	return nil
}

// noteLate marks a topic whose query has left out late records.
func (c *verifyCommand) noteLate(o *verification.Output, d *upgrade.Difference) {
	if d.LateBy == 0 {
		return
	}
	if !o.Appended { // no rebuild changes appended records
		c.lateTopics, c.lateBy = append(c.lateTopics, o.Name), max(c.lateBy, d.LateBy, c.options.CountLate)
	}
	o.Skip("its rows lack late records; --%s=%s shows those rows, and --accept=late takes them as right",
		countLate, duration.Format(d.LateBy))
}
