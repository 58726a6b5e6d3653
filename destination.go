package weir

import (
	"context"

	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/record"
)

// Destination receives the committed records of a sink's topic, and stores its own position in each
// partition. Weir assigns partitions, retries, and reports lag and errors; see docs/yaml/extending.md.
//
// Calls for one partition never overlap on one instance, and calls for different partitions do. Each
// call must return when its context ends, which is after a minute at the latest.
type Destination interface {
	// Resume returns the position that the last Write has stored for a partition. The argument
	// first names the topic and the partition, and is the beginning of that partition. If no
	// position is stored, Resume returns first.
	Resume(ctx context.Context, first record.Position) (record.Position, error)

	// Write applies the records and saves the position next, in one atomic step. The argument
	// stored is the position that Weir expects the destination to have. If it has a different one,
	// Write must change nothing and return an error. That fences an old instance.
	//
	// records is empty if only the position advances. The slice is valid only during the call.
	// Write may return an error without knowing whether the step took effect, because after an
	// error Weir calls Resume and continues at the position that it returns.
	Write(ctx context.Context, records []record.Record, stored, next record.Position) error

	// Close releases the connections. No call is in progress.
	Close() error
}

// WithDestination adds a destination, which a sink selects with destination: {name: NAME}. An
// instance calls open with the sink's destination.options when it gets partitions of that sink, and
// again after an error from open. The context is only for that call.
func WithDestination(
	name string, open func(ctx context.Context, options map[string]string) (Destination, error),
) Option {
	kind := custom.Kind{Name: name}
	// A nil open stays nil, so that Main reports it. A wrapper would hide it until the first call.
	if open != nil {
		kind.Open = func(ctx context.Context, options map[string]string) (custom.Destination, error) {
			return open(ctx, options)
		}
	}
	return Option{func(p *program) { p.destinations = append(p.destinations, kind) }}
}
