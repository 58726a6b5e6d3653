package restore

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// newSources finds where the sources without restored positions start.
type newSources struct {
	settings *settings.Settings
	reader   *groupstart.Reader
	// checkLayout fails if the topics have changed since the plan was made.
	checkLayout func(context.Context) error
	// firstBegan is when the coordinator's first attempt began.
	firstBegan time.Time

	plan        *topology.Plan
	positions   []record.Position
	transitions []topology.Transition
	// rebuilds is true if the attempt begins a rebuild.
	rebuilds bool
}

// starts returns the first positions that the workers cannot find by themselves.
func (n newSources) starts(ctx context.Context) ([]record.Position, error) {
	sources := n.needingOffsets()
	if len(sources) == 0 {
		return nil, nil
	}
	var all []record.Position
	for i := range sources {
		positions, err := n.startOf(ctx, &sources[i])
		if err != nil {
			return nil, err
		}
		all = append(all, positions...)
	}
	// startOf may have waited for a consumer group to stop. The plan lacks any partition that was
	// added meanwhile, so the job would read it from its beginning, and not from the group's offset.
	return all, n.checkLayout(ctx)
}

// startOf returns the first positions of a source. A relative start counts from this coordinator's
// first attempt, so that attempts that fail before their first checkpoint do not move it.
func (n newSources) startOf(ctx context.Context, s *groupstart.Source) ([]record.Position, error) {
	if s.Start.Ago > 0 {
		return n.reader.PositionsSince(ctx, s, n.firstBegan.Add(-s.Start.Ago))
	}
	if s.Start.Group == "" {
		return n.reader.PositionsFrom(ctx, s, inputs.StartOf(s.Start))
	}
	return n.reader.Positions(ctx, s)
}

// needingOffsets returns the new sources whose first offsets the coordinator must find, so that all
// workers agree on them. A source is new if the base has no positions for it.
//
// These are the sources that start at a consumer group's offsets, or at a relative time such as one
// hour ago. A source with any other start than the earliest offset is included if it feeds windows
// without stored state, because its first offsets decide which of those windows are incomplete. In
// a rebuild, every new source with a topic is included.
func (n newSources) needingOffsets() (list []groupstart.Source) {
	resuming := inputs.Resuming(n.settings.Graph, n.positions)
	windowed := n.feedingNewWindows()
	for _, s := range n.settings.Graph.Sources {
		// cuts is true if the coordinator must fix the offsets even without a group or a relative
		// start.
		cuts := windowed[s.Name] && inputs.StartOf(s.Start) != consumer.StartEarliest
		if n.rebuilds && s.File == nil {
			s.Start, cuts = repair.StartOf(s.Start), true
		}
		if s.Start.Group == "" && s.Start.Ago <= 0 && !cuts || resuming[s.Name] {
			continue
		}
		list = append(list, groupSource(n.settings, n.plan, &s))
	}
	return list
}

// feedingNewWindows returns the sources that feed an operator with windows and without stored
// state.
func (n newSources) feedingNewWindows() map[string]bool {
	sources := map[string]bool{}
	// Cutoffs calls the function for exactly those sources. Its own result is not needed.
	graphOf(n.settings, n.plan).Cutoffs(n.transitions, func(source string) cutoff.Cutoff {
		sources[source] = true
		return cutoff.None()
	})
	return sources
}

// groupSource describes a source of the pipeline for package groupstart. A source with a pattern
// has one source in the plan for each of its topics.
func groupSource(s *settings.Settings, plan *topology.Plan, node *topology.SourceNode) groupstart.Source {
	topics := slices.DeleteFunc(slices.Clone(plan.Sources), func(t topology.Source) bool {
		return subscription.SourceOf(t.Name) != node.Name
	})
	return groupstart.Source{
		Name: node.Name, Start: node.Start, Topics: topics, AcceptLoss: s.AcceptLoss,
	}
}
