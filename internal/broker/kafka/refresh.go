package kafka

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
)

// This file lets concurrent callers share one metadata request. The wanted topics are the keys of
// Cluster.mu.topics: those that callers have named. Each request asks for all of them.

// refresh is one request for metadata, which concurrent callers share.
type refresh struct {
	// done is closed when the other fields are final.
	done chan struct{}
	// topics are those of the request, sorted.
	topics []string
	err    error
	// abandoned is true if the request failed after the context of its sender had ended.
	abandoned bool
}

// answers reports whether another caller, who asks for topics, can use the outcome.
func (r *refresh) answers(topics []string) bool {
	for _, topic := range topics {
		if _, asked := slices.BinarySearch(r.topics, topic); !asked {
			return false
		}
	}
	return !r.abandoned
}

// ask returns the outcome of a metadata request that includes topics. If no request is running, it
// sends one, at least gap after the previous one. Otherwise it waits for the running request, and
// tries again if that did not include the topics or was abandoned by its sender.
func (c *Cluster) ask(ctx context.Context, gap time.Duration, topics []string) error {
	for {
		r, isNew := c.joinRefresh(topics)
		if isNew {
			c.sendRefresh(ctx, gap, r)
			return concerning(topics, r.err)
		}

		select {
		case <-r.done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if r.answers(topics) {
			return concerning(topics, r.err)
		}
	}
}

// joinRefresh adds topics to the wanted ones, and returns the running request. If none is running,
// it returns a new one, which the caller must send.
func (c *Cluster) joinRefresh(topics []string) (r *refresh, isNew bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	for _, topic := range topics {
		if _, wanted := c.mu.topics[topic]; !wanted {
			c.mu.topics[topic] = nil
		}
	}
	if c.mu.refreshing != nil {
		return c.mu.refreshing, false
	}
	c.mu.refreshing = &refresh{done: make(chan struct{})}
	return c.mu.refreshing, true
}

// sendRefresh asks for all wanted topics, at least gap after the previous request.
func (c *Cluster) sendRefresh(ctx context.Context, gap time.Duration, r *refresh) {
	c.mu.Lock()
	wait := gap - time.Since(c.mu.refreshed)
	c.mu.Unlock()

	r.err = sleep.For(ctx, wait)
	if r.err == nil {
		r.topics = c.wantedTopics()
		r.err = c.load(ctx, r.topics)
	}
	r.abandoned = r.err != nil && ctx.Err() != nil

	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.refreshed = time.Now()
	c.mu.refreshing = nil
	close(r.done)
}

func (c *Cluster) wantedTopics() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.mu.topics))
}
