package sidecar_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
)

// After the rollback, the row goes from 1 to 2 and back within one checkpoint. The topic still has 2.
func TestNetChangesCorrectATopicThatIsAheadOfTheState(t *testing.T) {
	t.Parallel()
	const pipeline = `
sources: {src: {topic: %s, format: json, table: true}}
sinks: {copies: {from: src, topic: %s, emit: on_checkpoint}}
`
	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
	b.settings.Graph = b.graphOf(pipeline, b.in, b.copies)
	set := func(value string) {
		b.e.Produce(b.in, keyedText(0, "k", value))
		b.start()
		b.e.Until("the row "+value, func(context.Context) error {
			rows := b.e.ReadCommitted(b.copies)
			if len(rows) == 0 || string(rows[len(rows)-1].Value) != value {
				return fmt.Errorf("the topic has %v", rows)
			}
			return nil
		})
		b.stop()
	}

	set("1")
	saved := b.savepoint("before")
	set("2")
	b.requestRollback(saved, func(*checkpoint.Rollback) {})
	set("1")
}
