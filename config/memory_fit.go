package config

import (
	"sort"

	"github.com/weirstream/weir/topology"
)

// The default parallelism and buffers of a large job may not fit into the memory limit of its
// container. This file lowers the settings that the user has not set, until enough memory is left
// for the cache of the state.

// ampleEach is the cache that one store, the state of one operator in one subtask, should get. The
// default buffers are lowered to leave that much. A store requests a checkpoint whenever a quarter
// of its cache has changed, so a small cache makes the job wait for checkpoints.
const ampleEach = 4 << 20

// ampleCache returns the cache that gives ampleEach to every store.
func (c *Config) ampleCache() Size { return c.leastCache() / cacheEach * ampleEach }

// yieldingBuffer is a buffer whose default may be lowered to least.
type yieldingBuffer struct {
	key   string
	size  *Size
	least Size
}

// yieldingBuffers lists the buffers in the order in which they are lowered. The channels between
// subtasks come first, because their memory grows with each query. At its least size, each buffer
// still holds a network frame of a channel, a whole fetch, or a produced batch.
func (c *Config) yieldingBuffers() []yieldingBuffer {
	return []yieldingBuffer{
		{"exchange.buffer", &c.Exchange.Buffer, min(tightChannel, max(c.channelOf(tightEdge), leastChannel))},
		{"kafka.prefetch", &c.Kafka.Prefetch, max(1<<20, 2*c.Kafka.FetchBytes)},
		{"kafka.sink_buffer", &c.Kafka.SinkBuffer, max(1<<20, c.Kafka.BatchBytes)},
	}
}

// Within returns a copy of c whose parallelism and buffers are fitted to a memory limit, which is 0
// for none. It changes only values that the user has not set. It never chooses the parallelism in a
// cluster, where all instances must be configured with the same one.
func (c *Config) Within(limit Size) *Config {
	fitted := *c
	if c.Graph == nil {
		return &fitted
	}
	fitted.keyed = new(c.keyedOperators())
	if c.Parallelism == 0 && !c.Cluster.Enabled {
		fitted.Parallelism = fitted.parallelismWithin(limit)
	}

	fitted.shareExchange()

	wanted := fitted.ampleCache() + c.viewCache(limit)
	if !c.isDefault("state.cache") {
		wanted = c.State.Cache
	}
	if limit > 0 {
		fitted.lowerBuffers(limit, wanted)
		fitted.squeezeExchange(limit)
	}
	return &fitted
}

const (
	// edgeBudget is the default memory of all channels from one subtask over one edge.
	edgeBudget = 4 << 20
	// leastChannel is the smallest buffer that shareExchange gives a channel. Below it, the network
	// frames between instances would be too small to be efficient.
	leastChannel = 32 << 10
	// A channel yields to the cache down to tightChannel. With more than four subtasks, it yields
	// further, so that the channels of an edge take no more than tightEdge.
	tightChannel, tightEdge = 128 << 10, 3 * tightChannel
	// squeezedEdge is what an edge takes at least in a job with three subtasks, and squeezedChannel
	// is the minimum of exchange.buffer.
	squeezedEdge, squeezedChannel = 2 * tightChannel, 4 << 10
)

// channelOf divides the memory of an edge among the channels that one subtask has on it.
func (c *Config) channelOf(edge Size) Size { return edge / Size(max(c.JobSubtasks()-1, 1)) }

// shareExchange lowers a default exchange.buffer so that a subtask's channels on one edge share
// edgeBudget. Otherwise their total memory would grow with the square of the parallelism.
func (c *Config) shareExchange() {
	if c.isDefault("exchange.buffer") {
		c.Exchange.Buffer = min(c.Exchange.Buffer, max(c.channelOf(edgeBudget), leastChannel))
	}
}

// squeezeExchange is for a job that would otherwise be refused. It lowers a default exchange.buffer
// until an edge takes as little as with three subtasks. Small channels are slower, but a job that
// fits on three instances then also starts on more.
func (c *Config) squeezeExchange(limit Size) {
	needed := c.leastCache()
	if !c.isDefault("state.cache") {
		needed = c.State.Cache
	}
	least := max(c.channelOf(squeezedEdge), squeezedChannel)
	for c.isDefault("exchange.buffer") && c.Exchange.Buffer > least && c.leftForCache(limit) < needed {
		c.Exchange.Buffer = max(c.Exchange.Buffer/2, least)
	}
}

// lowerBuffers halves the buffers that the user has not set, one after the other, until the limit
// leaves the wanted cache. No buffer goes below its least size, so the cache may stay smaller.
func (c *Config) lowerBuffers(limit, wanted Size) {
	for _, b := range c.yieldingBuffers() {
		for c.isDefault(b.key) && *b.size/2 >= b.least && c.leftForCache(limit) < wanted {
			*b.size /= 2
		}
	}
}

// parallelismWithin returns the greatest parallelism that fits, up to the number of cores, and at
// least 1. It searches for the first one from 2 upward that does not fit; index i stands for i+2.
func (c *Config) parallelismWithin(limit Size) int {
	return 1 + sort.Search(c.Subtasks()-1, func(i int) bool {
		trial := *c
		trial.Parallelism = i + 2
		trial.shareExchange()
		return !trial.fits(limit)
	})
}

// fits reports whether the memory suffices for c.Parallelism. It may lower the buffers of c.
//
// Without a limit, or with a state.cache that the user has set, the size of the cache is fixed. It
// must then be at least leastCache. If there is a limit, it must also fit beside the buffers.
//
// Otherwise the cache gets what the limit leaves. Up to fewSubtasks, the smallest buffers and cache
// will do. Above that, the cache must be ample and the buffers must take at most half of the usable
// memory, because state that does not fit into the cache costs more than another subtask gains.
func (c *Config) fits(limit Size) bool {
	needed := c.leastCache()
	switch {
	case limit == 0:
		return c.State.Cache >= needed
	case !c.isDefault("state.cache"):
		c.lowerBuffers(limit, c.State.Cache)
		return c.State.Cache >= needed && c.leftForCache(limit) >= c.State.Cache
	case c.Parallelism > fewSubtasks:
		return c.leftForCache(limit) >= c.ampleCache()+c.viewCache(limit) && c.buffers() <= limit*usable/4/2
	}
	c.lowerBuffers(limit, needed)
	return c.leftForCache(limit) >= needed
}

// fewSubtasks is a parallelism that costs so little that a job may get it even if its topics have
// fewer partitions. Subtasks without a partition can still run keyed operators and calls to
// services.
const fewSubtasks = 4

// UsefulSubtasks returns an upper bound for the default parallelism of a job: the partition count of
// its largest topic, but at least fewSubtasks.
func UsefulSubtasks(partitions topology.Partitions) int {
	useful := fewSubtasks
	for _, count := range partitions {
		useful = max(useful, count)
	}
	return useful
}

func (c *Config) isDefault(key string) bool { return c.origins[key].Layer == "default" }
