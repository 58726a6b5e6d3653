package stored

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Forwarded is an in-flight file with the waiting records whose steps an edit has removed or rekeyed.
type Forwarded struct {
	// Handle has no blob yet.
	Handle  record.InFlight
	File    []byte
	Records int

	plan *topology.Plan
	// targets has the target of each channel.
	targets []topology.Target
}

// Forward reads those records. If there can be any, it chooses the features of plan, which decide their keys.
func (e Entries) Forward(
	ctx context.Context, s *settings.Settings, plan *topology.Plan, list []topology.Transition,
) (*Forwarded, error) {
	f := &Forwarded{plan: plan, Handle: record.InFlight{Format: exchange.InternalFileFormat}}
	for i := range plan.Sources {
		f.Handle.Sources = append(f.Handle.Sources, plan.Sources[i].Name)
	}
	walk := func(step string, visit func(verb.Entry) error) error {
		return e.scan(ctx, s, step, func(entry statestore.Entry) error { return visit(verb.Entry(entry)) })
	}

	for i := range list {
		if !topology.Forwards(&list[i]) {
			continue
		}
		plan.ChooseFeatures(list, func(topology.StateFeature) bool { return true })
		if err := plan.Forward(&list[i], time.Now(), walk, f.add); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// tryForward is Forward with a plan of its own.
func (e Entries) tryForward(ctx context.Context, s *settings.Settings, list []topology.Transition) error {
	plan, err := inputs.StoredPlan(Continuing(s, e.State), e.Offsets(), 1)
	if err == nil {
		_, err = e.Forward(ctx, s, plan, list)
	}
	return err
}

// scan is walkStep in a scratch directory of its own.
func (e Entries) scan(
	ctx context.Context, s *settings.Settings, step string, visit func(statestore.Entry) error,
) error {
	scratch, err := statedir.NewScratch(s)
	if err != nil {
		return err
	}
	return errors.Join(e.walkStep(ctx, step, scratch.Path("in"), visit), scratch.Close())
}

func (f *Forwarded) add(to topology.Target, records []record.Record) (err error) {
	n := slices.Index(f.targets, to)
	if n < 0 {
		n = len(f.targets)
		f.targets = append(f.targets, to)
		f.Handle.Channels = append(f.Handle.Channels, f.plan.ForwardedChannel(to))
	}
	f.Handle.Channels[n].Records += len(records)
	f.Records += len(records)
	f.File, err = exchange.AppendRecords(f.File, uint32(n), records)
	return err
}
