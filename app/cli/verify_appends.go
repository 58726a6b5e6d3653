package cli

import (
	"time"

	"github.com/weirstream/weir/app/tablecheck"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file has what weir verify adds for appended records, and its flag --since.

// readSince sets c.options.Since.
func (c *verifyCommand) readSince() (err error) {
	if c.cmd.Flags().Changed("since") {
		c.options.Since, err = parseSince(c.since, time.Now())
	}
	return err
}

// appendedOutput returns the comparison of an append topic, with the texts of its examples.
func appendedOutput(d *upgrade.Difference) verification.Output {
	o := *d.Appended
	o.Unchecked = append(o.Unchecked, d.Shortfalls...)
	for i, e := range d.Examples {
		shown := &o.Examples[i]
		shown.Actual, shown.Expected = e.Before, e.After
		if e.Correction.Key != nil {
			shown.Key = e.Key
		}
	}
	return o
}

// destinationOptions returns the options for the comparison of destinations with their topics. Files
// need the checkpoint store, which tells their layouts.
func (c *verifyCommand) destinationOptions() tablecheck.Options {
	o := tablecheck.Options{Patience: c.wait, Since: c.options.Since, IgnoresForeign: c.ignoreForeign}
	if !c.tablesOnly && !c.lacksState {
		o.Open = c.job.OpenDestination
	}
	return o
}
