package restore

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
	"github.com/weirstream/weir/topology"
)

// keepBound takes the bound of the job's last checkpoint m, which is nil for a new job.
func (a *attempt) keepBound(m *checkpoint.Manifest) error {
	if m == nil {
		return nil
	}
	a.point.Bound = m.Bound
	return bounded.Check(a.Settings, m.Bound)
}

// placeBound sets Point.Ends, and Point.Bound if the job is new.
func (a *attempt) placeBound(ctx context.Context) (err error) {
	s, at := a.Settings, &a.point
	if s.Until == "" {
		return nil
	}
	if at.Bound == nil {
		a.Status.SetState(a.Status.State(), "finding the offsets of --until "+s.Until+
			"; an open transaction in the input can delay this, see weir txn list")
		if at.Bound, err = bounded.Find(ctx, s, a.plan.Sources, at.StartPositions()); err != nil {
			return err
		}
		s.Logger.Info("the bounded run begins", "until", s.Until, "offsets", at.Bound.Offsets)
	}
	at.Ends, err = bounded.Ends(ctx, a.Kafka, at.Bound, a.plan.Sources)
	// The windows could close before the records of a partition that the plan lacks are read.
	if slices.ContainsFunc(a.plan.Sources, func(s topology.Source) bool { return len(at.Ends[s.Name]) > len(s.Owner) }) {
		return errStaleLayout
	}
	return err
}
