package restore

import (
	"context"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
	"github.com/weirstream/weir/topology"
)

// boundFinder finds the offsets at which a job with --until ends.
type boundFinder struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	status   *status.Tracker
	sources  []topology.Source
	// starts are the positions at which the attempt begins to read.
	starts []record.Position
}

// find returns the job's bound, which is the stored result of --until, and the end offset of each
// partition by source. The parameter bound is that of the last checkpoint. It is nil in a new job,
// and find then asks Kafka.
func (f boundFinder) find(
	ctx context.Context, bound *checkpoint.Bound,
) (_ *checkpoint.Bound, ends map[string][]int64, err error) {
	s := f.settings
	if s.Until == "" {
		return bound, nil, nil
	}
	if bound == nil {
		f.status.SetState(f.status.State(), "finding the offsets of --until "+s.Until+
			"; an open transaction in the input can delay this")
		if bound, err = bounded.Find(ctx, s, f.sources, f.starts); err != nil {
			return nil, nil, err
		}
		s.Logger.Info("the bounded run begins", "until", s.Until, "offsets", bound.Offsets)
	}
	ends, err = bounded.Ends(ctx, f.kafka, bound, f.sources)
	// Owner has an entry for each partition in the plan. If there are more end offsets, a partition
	// was added after planning. The job must be planned again, or its windows could close before
	// the records of that partition are read.
	if slices.ContainsFunc(f.sources, func(s topology.Source) bool { return len(ends[s.Name]) > len(s.Owner) }) {
		return nil, nil, errStaleLayout
	}
	return bound, ends, err
}
