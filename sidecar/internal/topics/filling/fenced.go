package filling

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/weirstream/weir/internal/base/sleep"
)

// leastSilence is the shortest time without a new row after which another writer counts as gone.
const leastSilence = 5 * time.Second

func isFenced(err error) bool {
	return errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch)
}

// awaitSilence returns once the topic has not grown for a period. A writer calls it after another
// instance has fenced it. If it retried at once, it would fence that instance in turn, and the two
// would abort each other's transactions forever.
func (f *filler) awaitSilence(ctx context.Context, period time.Duration) error {
	before, err := f.describe(ctx)
	if err != nil {
		return err
	}

	for {
		if err := sleep.For(ctx, period); err != nil {
			return err
		}
		after, err := f.describe(ctx)
		if err != nil || slices.Equal(before.Spans, after.Spans) {
			return err
		}
		before = after
	}
}
