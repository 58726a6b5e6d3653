package upgrade

import (
	"context"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// warnOfKeyDigits adds a warning for each sink in whose keys a release up to plan version 5 may have
// cut timestamps. Such a key would stop the job after the roll. Those releases count no cuts, and a job
// whose keys have only whole milliseconds is sound, so this is no refusal.
func (u *Upgrade) warnOfKeyDigits(context.Context) error {
	sinks := topology.CoarseKeySchemas(u.job.Settings.Graph)
	for _, name := range sinks {
		u.Comparison.Changes = append(u.Comparison.Changes, topology.Change{
			Operator: name, Fate: verb.Kept, Warning: true,
			Reason: "if a timestamp in its key has more digits than the key's schema keeps, the running release cuts " +
				"them, but this one treats the key as a record error; in that case, give the key a schema with a finer " +
				"unit, or drop the digits before the key is made, in SQL by declaring its column as TIMESTAMP(3) or " +
				"TIMESTAMP_LTZ(3)",
		})
	}
	return nil
}
