package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
)

// checkLoops fails if an entry of kafka_clusters leads to the job's own cluster, and a source reads
// one of the outputs through it. The compiler cannot see such a cycle.
func (r *Resolver) checkLoops(ctx context.Context, read []string, outputs []checkpoint.Topic) error {
	for _, name := range read {
		in, bare := r.Kafka.Route(name)
		i := slices.IndexFunc(outputs, func(t checkpoint.Topic) bool { return t.Topic == bare })
		// A loop needs an input that is read through kafka_clusters, has the name of an output, and
		// is in a cluster with the same ID as the job's own.
		if in == r.Kafka || i < 0 || in.ID() != r.Kafka.ID() {
			continue
		}
		t, err := r.Kafka.Topic(ctx, name)
		if err != nil {
			return err
		}
		// Different clusters that were set up from one template may have the same cluster ID. So
		// report a loop only if the topic IDs are equal too, or if the input's topic ID is unknown.
		if !outputs[i].ID.Replaces(t.ID) {
			return &failure.PlanError{Cause: fmt.Errorf(
				"%s and the output %s are the same topic, so the job would feed itself; "+
					"correct kafka_clusters.%s.brokers, or write to another topic", name, bare, in.Name())}
		}
	}
	return nil
}
