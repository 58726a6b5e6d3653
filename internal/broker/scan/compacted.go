package scan

import (
	"context"
	"slices"
	"sync"
)

// FindsCompaction reads spans of a topic until it meets a gap that only compaction explains.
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
