package restore

import (
	"context"
	"maps"
	"slices"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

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
	reader := a.groupReader()
	for i := range sources {
		positions, err := a.startOf(ctx, reader, &sources[i])
		if err != nil {
			return err
		}
		a.point.GroupOffsets = append(a.point.GroupOffsets, positions...)
	}
	return a.checkLayout(ctx)
}

func (a *attempt) groupReader() *groupstart.Reader {
	return &groupstart.Reader{
		Kafka: a.Kafka, Timeout: a.Settings.Timeouts.Start, Shutdown: a.Shutdown, Logger: a.Settings.Logger,
		Waiting: func(reason string) {
			a.Settings.Logger.Warn(reason)
			a.Status.SetState(a.Status.State(), reason)
		},
	}
}

// checkLayout follows the wait for a group, which may have read a partition that the plan lacks. The
// job would later read that partition from its beginning.
func (a *attempt) checkLayout(ctx context.Context) error {
	now, err := a.LayOut(ctx)
	if err == nil && !maps.Equal(now.Partitions, a.partitions) {
		return errStaleLayout
	}
	return err
}

// startOf returns the first positions of a source. A relative start counts from this coordinator's first
// attempt, so that attempts that fail before their first checkpoint do not move it.
func (a *attempt) startOf(
	ctx context.Context, reader *groupstart.Reader, s *groupstart.Source,
) ([]record.Position, error) {
	if s.Start.Ago > 0 {
		return reader.PositionsSince(ctx, s, a.firstBegan.Add(-s.Start.Ago))
	}
	if s.Start.Group == "" {
		return reader.PositionsFrom(ctx, s, inputs.StartOf(s.Start))
	}
	return reader.Positions(ctx, s)
}

// newGroupSources returns the sources that start at a group or at a relative time, and have no positions
// in the base. Any other later start counts too if it feeds new windows, because their cutoff must
// be that of the offsets at which the workers start.
func (a *attempt) newGroupSources() (list []groupstart.Source) {
	resuming := inputs.Resuming(a.Settings.Graph, a.point.Base.Positions)
	windowed := a.newWindowSources()
	for _, s := range a.Settings.Graph.Sources {
		cuts := windowed[s.Name] && inputs.StartOf(s.Start) != consumer.StartEarliest
		if a.repair.rebuilds && s.File == nil {
			s.Start, cuts = repair.StartOf(s.Start), true
		}
		if s.Start.Group == "" && s.Start.Ago <= 0 && !cuts || resuming[s.Name] {
			continue
		}
		list = append(list, a.groupSource(&s))
	}
	return list
}

func (a *attempt) groupSource(s *topology.SourceNode) groupstart.Source {
	topics := slices.DeleteFunc(slices.Clone(a.plan.Sources), func(t topology.Source) bool {
		return subscription.SourceOf(t.Name) != s.Name
	})
	return groupstart.Source{
		Name: s.Name, Start: s.Start, Topics: topics, AcceptLoss: settings.AcceptsLoss(a.Settings, s.Name),
	}
}
