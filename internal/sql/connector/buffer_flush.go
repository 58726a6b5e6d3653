package connector

import "strings"

// bufferFlush takes the options by which Flink merges the changes of a key. A checkpoint ends each
// buffer, so only the difference between zero and other values counts.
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
