package cli

import (
	"fmt"
	"slices"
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

// noteLate marks an upsert topic in whose query the replay has found late records too, so that a
// rebuild can count them. It reports whether o is such a topic.
func (c *verifyCommand) noteLate(o *verification.Output) bool {
	i := slices.IndexFunc(c.differences, func(d upgrade.Difference) bool { return d.Topic == o.Name && d.LateBy > 0 })
	if i < 0 || o.Kind != verification.Topic || o.Appended {
		return false
	}

	by := c.differences[i].LateBy
	c.lateTopics, c.lateBy = append(c.lateTopics, o.Name), max(c.lateBy, by, c.options.CountLate)
	o.Skip("its rows lack late records; --%s=%s shows those rows, and --accept=late takes them as right",
		countLate, duration.Format(by))
	return true
}
