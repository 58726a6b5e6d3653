package sidecar_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// After the rollback, the row goes from 1 to 2 and back within one checkpoint. The topic still has 2.
func TestNetChangesCorrectATopicThatIsAheadOfTheState(t *testing.T) {
	virtual.Test(t, testNetChangesCorrectATopicThatIsAheadOfTheState)
}

func testNetChangesCorrectATopicThatIsAheadOfTheState(t *testing.T) {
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

// Another job has left the rows 1 and 3. This job has each only within a checkpoint, and the second one
// after a restart.
func TestDefaultNetChangesDeleteARowOfAnotherJob(t *testing.T) {
	virtual.Test(t, testDefaultNetChangesDeleteARowOfAnotherJob)
}

func testDefaultNetChangesDeleteARowOfAnotherJob(t *testing.T) {
	const pipeline = `
sources: {src: {topic: %s}}
operators:
  counts: {from: src, key: key, aggregate: {n: count()}, table: true}
  sizes: {from: counts, key: n, aggregate: {members: count()}}
sinks: {copies: {from: sizes, topic: %s}}
`
	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
	b.settings.Graph = b.graphOf(pipeline, b.in, b.copies)
	b.e.Produce(b.copies, keyedText(0, "1", `{"members":1}`), keyedText(0, "3", `{"members":1}`))

	for _, key := range []string{"1", "3"} {
		b.e.Produce(b.in, keyedText(0, "k", "v"), keyedText(0, "k", "v"))
		b.start()
		b.e.Until("the tombstone of "+key, func(context.Context) error {
			rows := b.e.ReadCommitted(b.copies)
			for _, r := range rows {
				if string(r.Key) == key && r.Value == nil {
					return nil
				}
			}
			return fmt.Errorf("the topic has %v", rows)
		})
		b.stop()
	}
}
