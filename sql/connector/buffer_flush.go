package connector

import "strings"

// bufferFlush takes the options by which Flink's upsert sink keeps only the last change of each
// key. In Weir, each checkpoint ends that buffer, so its size and its interval do not matter. Any
// value other than zero, and so any with a digit from 1 to 9, sets t.Buffers.
func (t *Table) bufferFlush(o *options) {
	if !t.Upsert {
		return
	}

	for _, key := range []string{"sink.buffer-flush.max-rows", "sink.buffer-flush.interval"} {
		if option, ok := o.take(key); ok && strings.ContainsAny(peek(option), "123456789") {
			t.Buffers = true
		}
	}
}
