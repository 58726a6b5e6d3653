package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/sidecar"
)

// This file has the flag --until, which makes weir run a bounded run.

// untilFlag adds --until, and returns the function that puts it into the settings. ofScript is the
// bound that the pipeline itself sets, or "". The flag overrides it.
func untilFlag(cmd *cobra.Command) func(s *sidecar.Settings, ofScript string) error {
	text := cmd.Flags().String("until", "",
		"exit once the input is processed up to this bound: end, or a time such as 2026-01-31T08:00:00Z")
	return func(s *sidecar.Settings, ofScript string) (err error) {
		bound, origin := ofScript, "'scan.bounded.timestamp-millis'"
		if cmd.Flags().Changed("until") {
			bound, origin = *text, "--until"
		} else if bound == "" {
			return nil
		}

		if s.Until, err = sidecar.ParseUntil(bound); err != nil {
			return usageError{fmt.Errorf("%s %w", origin, err)}
		}
		return nil
	}
}

// unfinished returns the result of a run that was stopped gracefully. That is nil for an unbounded
// job. A bounded run has not reached its end then, and gets an error, because a scheduler takes
// exit status 0 to mean that the run is complete.
func unfinished(s *sidecar.Settings) error {
	if s.Until == "" {
		return nil
	}
	return undrainedError{
		fmt.Errorf("this instance was stopped before the job reached --until %s; run the same command to continue", s.Until),
	}
}
