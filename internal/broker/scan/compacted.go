package scan

import (
	"context"
	"slices"
	"sync"
)

// FindsCompaction reports whether spans of a topic have a gap in their offsets that only compaction
// explains. It stops reading at the first one.
//
// A record batch that has lost records is always proof. A single missing offset before a
// transaction never is. Any other gap between batches is proof only on Apache Kafka, because other
// brokers may leave offsets unused; see gaps.go and Lag.RuleOut.
func (c *Client) FindsCompaction(ctx context.Context, t *Topic, spans []Span) (bool, error) {
	cluster, _ := c.Cluster.Route(t.Name)
	skipsOffsets := sync.OnceValue(func() bool { return isOtherBroker(ctx, cluster) })
	isProof := func(g Gaps) bool { return g.shape == inBatch || g.shape == betweenBatches && !skipsOffsets() }

	for cursor := c.Cursor(t, spans); !cursor.Done(); {
		if _, err := cursor.Next(ctx); err != nil {
			return false, err
		}
		if slices.ContainsFunc(cursor.gaps, isProof) {
			return true, nil
		}
	}
	return false, nil
}
