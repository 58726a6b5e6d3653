package config

// ampleCache is the cache of one store below which the default buffers give up memory. A store
// requests a checkpoint whenever a quarter of its cache has changed, so a small cache makes the job
// wait for checkpoints.
const ampleCache = 4 << 20

// yieldingBuffer is a buffer whose default may be lowered to least.
type yieldingBuffer struct {
	key   string
	size  *Size
	least Size
}

// yieldingBuffers lists the buffers in the order in which they are lowered. Channels come first,
// because their memory grows with each query. The least sizes still hold a whole fetch, a produced
// batch, or a few frames.
func (c *Config) yieldingBuffers() []yieldingBuffer {
	return []yieldingBuffer{
		{"exchange.buffer", &c.Exchange.Buffer, 128 << 10},
		{"kafka.prefetch", &c.Kafka.Prefetch, max(1<<20, 2*c.Kafka.FetchBytes)},
		{"kafka.sink_buffer", &c.Kafka.SinkBuffer, max(1<<20, c.Kafka.BatchBytes)},
	}
}

// Within returns a copy of c with the buffers for a memory limit. While that limit leaves a store
// less than 4 MiB of cache, the buffers that are not set are halved. It is for Weir's commands.
func (c *Config) Within(limit Size) *Config {
	fitted := *c
	if limit == 0 || c.Graph == nil || c.origins["state.cache"].Layer != "default" {
		return &fitted
	}

	ample := Size(c.keyedOperators()*c.Subtasks()) * ampleCache
	for _, b := range fitted.yieldingBuffers() {
		if c.origins[b.key].Layer != "default" {
			continue
		}
		for *b.size/2 >= b.least && fitted.CacheWithin(limit) < ample {
			*b.size /= 2
		}
	}
	return &fitted
}
