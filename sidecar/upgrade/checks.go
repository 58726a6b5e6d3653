package upgrade

import (
	"context"
	"slices"

	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// check looks for something that would stop or harm the job after the roll, and that the comparison
// with its state does not show. It adds its refusals and warnings to u.Comparison.
type check struct {
	run func(*Upgrade, context.Context) error
	// ofRelease is true if the check applies only to a job that an earlier release runs.
	ofRelease bool
	// beforeRoll is true if it needs that job as it runs before the roll.
	beforeRoll bool
}

var checks = []check{
	{run: (*Upgrade).checkExpired},
	{run: (*Upgrade).checkLogins, ofRelease: true},
	{run: (*Upgrade).checkTableEncryption, ofRelease: true},
	{run: (*Upgrade).checkDroppedDeletes, ofRelease: true, beforeRoll: true},
	{run: (*Upgrade).warnOfKeyDigits, ofRelease: true, beforeRoll: true},
	{run: (*Upgrade).checkResults, ofRelease: true, beforeRoll: true},
	{run: (*Upgrade).checkTimeUnits, ofRelease: true, beforeRoll: true},
	{run: (*Upgrade).checkNulls, ofRelease: true, beforeRoll: true},
}

// runChecks runs all checks that apply, so that one run of the command shows all refusals.
func (u *Upgrade) runChecks(ctx context.Context) error {
	isOutdated := stored.IsOutdated(stored.Checkpoint{Manifest: u.last})
	for _, c := range checks {
		if c.ofRelease && !isOutdated || c.beforeRoll && u.running == "" {
			continue
		}
		if err := c.run(u, ctx); err != nil {
			return err
		}
	}
	return nil
}

// refuse adds a reason for which the upgrade must not continue.
func (u *Upgrade) refuse(reason error) { u.Comparison.Refusals = append(u.Comparison.Refusals, reason) }

// isUnedited reports whether an earlier release runs the very pipeline of the upgrade.
func (u *Upgrade) isUnedited() bool {
	return slices.Contains(revision.Earlier(&u.job.Settings), u.running)
}
