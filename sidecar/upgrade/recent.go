package upgrade

import (
	"context"

	"github.com/weirstream/weir/internal/broker/scan"
)

// recentOffsets limits a search to the end of each partition. Only a record that is written again can
// stop the job, so older records tell little.
const recentOffsets = 100_000

// eachRecord calls visit for the records of one partition, in their order.
type eachRecord func(visit func(*scan.Record)) error

// searchRecent lets search read the end of each partition of a topic. It returns the first result that
// is not empty.
func (j *Job) searchRecent(
	ctx context.Context, topic string, search func(partition int, each eachRecord) (string, error),
) (string, error) {
	client, err := scan.Open(ctx, j.Settings.Kafka)
	if err != nil {
		return "", err
	}
	defer client.Close()
	t, err := client.Describe(ctx, topic)
	if err != nil {
		return "", err
	}

	for p, span := range t.Spans {
		span.From = max(span.From, span.To-recentOffsets)
		found, err := search(p, func(visit func(*scan.Record)) error {
			return client.Each(ctx, t, scan.Only(int32(p), span), func(r *scan.Record) error {
				visit(r)
				return nil
			})
		})
		if found != "" || err != nil {
			return found, err
		}
	}
	return "", nil
}
