package upgrade

import (
	"context"
	"log/slog"
	"time"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/topology"
)

// A database sink parks the deletes of a repair if its user cannot rule out a cascade, and many parked
// deletes block its partition. This file finds that out before the repair begins.

// privilegePatience limits the wait for one database.
const privilegePatience = 5 * time.Second

// deleteGuard is a destination that checks the deletes of a repair.
type deleteGuard interface {
	// GrantForRepairs returns a statement without which the destination refuses those deletes, or "".
	GrantForRepairs(context.Context) (string, error)
}

// privilegeRisks returns a risk for each table of a repaired topic whose user lacks a privilege. An
// error is only logged, because a repair must be able to start while a database is down.
func (j *Job) privilegeRisks(ctx context.Context, isRepaired func(topic string) bool) (risks []Risk) {
	for _, sink := range j.Settings.Graph.ReadingBack() {
		target := topology.DestinationOf(sink)
		if !target.Table.Upserts() || !isRepaired(sink.Topic) {
			continue
		}
		grant, err := grantForRepairs(ctx, &target)
		if err != nil {
			j.Settings.Logger.Warn("cannot tell whether the database takes the deletes of a repair",
				"sink", sink.Name, "error", err)
		}
		if grant != "" {
			risks = append(risks, Risk{Kind: repair.ParkedDeletes, Text: "sink " + sink.Name + " cannot rule out that " +
				"a delete cascades, so it would park each delete of the repair, and stop writing after many of them; " +
				"first run: " + grant})
		}
	}
	return risks
}

func grantForRepairs(ctx context.Context, target *destination.Target) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, privilegePatience)
	defer cancel()
	to := target.Open(destination.Env{Logger: slog.New(slog.DiscardHandler)})
	defer to.Close()
	return to.(deleteGuard).GrantForRepairs(ctx)
}
