package restore

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/groupstart"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/topology"
)

// errStaleLayout asks for another attempt. The group may have read a partition that the plan lacks,
// and the job would later read that partition from its beginning.
var errStaleLayout = errors.New("the job's topics changed while it read the offsets of a consumer group")

// StartPositions returns the positions at which the workers start.
func (at *Point) StartPositions() []record.Position {
	return slices.Concat(at.Base.Positions, at.GroupOffsets)
}

// startAtGroups sets Point.GroupOffsets.
func (a *attempt) startAtGroups(ctx context.Context) error {
	sources := a.newGroupSources()
	if len(sources) == 0 {
		return nil
	}
	// The workers would not notice a renamed source, because it has positions under the new name.
	if err := consumer.Renamed(settings.Sources(a.Settings), a.point.Base.Positions); err != nil {
		return err
	}
	reader := groupstart.Reader{
		Kafka: a.Kafka, Timeout: a.Settings.Timeouts.Start, Shutdown: a.Shutdown, Logger: a.Settings.Logger,
		Waiting: func(reason string) {
			a.Settings.Logger.Warn(reason)
			a.Status.SetState(a.Status.State(), reason)
		},
	}
	for i := range sources {
		positions, err := reader.Positions(ctx, &sources[i])
		if err != nil {
			return err
		}
		a.point.GroupOffsets = append(a.point.GroupOffsets, positions...)
	}
	now, err := a.LayOut(ctx)
	if err == nil && !maps.Equal(now.Partitions, a.partitions) {
		return errStaleLayout
	}
	return err
}

// newGroupSources returns the sources that start at a group and have no positions in the base.
func (a *attempt) newGroupSources() (list []groupstart.Source) {
	for _, s := range a.plan.Sources {
		resumes := func(p record.Position) bool { return p.Source == s.Name && p.Topic == s.Topic }
		if s.Start.Group != "" && !slices.ContainsFunc(a.point.Base.Positions, resumes) {
			list = append(list, groupstart.Source{
				Name: s.Name, Start: s.Start, Topics: []topology.Source{s}, AcceptLoss: settings.AcceptsLoss(a.Settings, s.Name),
			})
		}
	}
	return list
}
