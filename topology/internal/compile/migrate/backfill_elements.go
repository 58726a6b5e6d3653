package migrate

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// losesElements reports whether the topic of a sink may have keys that a scan cannot find, because
// flat_map made them of lists that have changed. within is backfill.Sink.Within.
func (p *backfillPlanner) losesElements(in sinkInput, within string) bool {
	unchanged := expansions(p.now, within)
	expanded := func(former string) bool { return expansions(p.before, former) > unchanged }
	return expansions(p.now, in.stream) > unchanged || slices.ContainsFunc(writtenTo(p.before, in.Topic), expanded)
}

// expansions counts the operators with flat_map between a stream and its stored table.
func expansions(b *blueprint.Blueprint, stream string) (n int) {
	_, path := tablePath(b, stream)
	for _, o := range path {
		if o.Step.Kind == steps.FlatMap {
			n++
		}
	}
	return n
}
