package stored

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/rates"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// A star join costs more than it saves if one of its inner joins drops most rows. The comparison
// finds that out from a sample of the stored rows, and then lets the joins go on separately.
//
// That happens only at an edit or an upgrade. A failover must not wait for a conversion of the state,
// and one during the first load would take a dimension that is still loading for a small one.

// starSampler is the type of topology.Blueprint.SampleStar.
type starSampler = func(home string, joins []string, visit func(verb.Entry) (more bool, err error)) error

var errSampled = errors.New("the sample is complete")

// sampleStars returns the sampler for a restore from c, or nil during a repair, whose state is
// incomplete.
func (c Checkpoint) sampleStars(ctx context.Context, s *settings.Settings, walk Walker) starSampler {
	if c.Repair.In(checkpoint.Replaying, checkpoint.Correcting) {
		return nil
	}

	scan := Entries{State: c, Walk: walk}.Steps(ctx, s)
	return func(home string, joins []string, visit func(verb.Entry) (bool, error)) error {
		// A checkpoint of an earlier plan version may lack the rates.
		if !IsOutdated(c) && (!c.rarelyMatches(joins) || !c.isEditedBy(s)) {
			return nil
		}

		err := scan(home, func(e verb.Entry) error {
			more, err := visit(e)
			if err == nil && !more {
				return errSampled
			}
			return err
		})
		if err == nil || errors.Is(err, errSampled) {
			return nil
		}
		cmp.Or(s.Logger, slog.Default()).Warn("could not read the rows of a star join, so it goes on as it is",
			"operator", home, "from", c.String(), "error", err)
		return err
	}
}

// rarelyMatches reports whether one of the joins has found a match for less than half of its left rows.
// That is only a hint, because a match that comes later is not counted.
func (c Checkpoint) rarelyMatches(joins []string) bool {
	return slices.ContainsFunc(c.Rates.Rates, func(r rates.Rate) bool {
		return r.Field == "" && slices.Contains(joins, r.Node) && 2*r.Hits < r.Total
	})
}

// isEditedBy reports whether the pipeline of s has a query that c lacks, or has the optimizer's rules
// off. The revision alone cannot tell, because s may have another form of the graph (Continuing).
func (c Checkpoint) isEditedBy(s *settings.Settings) bool {
	if s.Graph.Explain().RulesOff {
		return true
	}

	own, err := revision.Of(s)
	unchanged := topology.UnchangedOutputs(s.Graph, c.Blueprint())
	isChanged := func(k topology.SinkNode) bool { return !unchanged[k.Topic] }
	return err == nil && own != c.Rates.Revision && slices.ContainsFunc(s.Graph.Sinks, isChanged)
}
