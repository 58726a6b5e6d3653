package restore

import (
	"context"
	"log/slog"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
)

// Check returns the error with which Resolve would refuse to continue from the newest checkpoint in
// the store. It changes nothing, so it may run beside the job. It does not read state entries. It
// checks the in-flight records of a savepoint, but not those of the checkpoint, which a drain replaces.
func Check(ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog) error {
	s.Logger, s.Timeouts.Missing = slog.New(slog.DiscardHandler), 0
	r := &Resolver{Options: Options{Settings: &s, Kafka: brokers, Catalog: catalog, Status: status.NewTracker(s.Logger)}}
	l, err := r.LayOut(ctx)
	if err != nil {
		return err
	}
	a := &attempt{Resolver: r, partitions: l.Partitions, outputs: l.Outputs, plan: l.Plan, dryRun: true}
	m, manifest, err := a.newest(ctx, 0, func(*checkpoint.Manifest) bool { return true })
	if err != nil {
		return err
	}
	return a.chooseBase(ctx, m, manifest)
}
