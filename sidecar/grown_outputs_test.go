package sidecar_test

import (
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// outside counts the records of a topic that are not where width partitions would have them.
func (b *bench) outside(topic string, width int) (n int) {
	for _, r := range b.e.ReadCommitted(topic) {
		if r.Partition != int32(record.GroupOf(r.Key, width)) {
			n++
		}
	}
	return n
}

func TestGrownOutputsKeepTheirKeysInPlace(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.process(50)
		// The counts divide the key groups, then they do not, and then they would permit no new job.
		for _, grown := range [][2]int{{8, 4}, {9, 5}, {191, 193}} {
			b.e.AddPartitions(b.counts, grown[0])
			b.e.AddPartitions(b.copies, grown[1])
			b.processRepeating(50, 0)
		}
		b.process(50)

		b.check()
		if n := b.outside(b.counts, 4) + b.outside(b.copies, 2); n > 0 {
			t.Errorf("%d records have moved", n)
		}
	})
}

func TestAGrownOutputIsSpreadOnlyOnRequest(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.process(50)
		b.e.AddPartitions(b.copies, 5)
		b.requestRollback(b.savepoint("before"), func(*checkpoint.Rollback) {})
		b.process(50)
		if n := b.outside(b.copies, 2); n > 0 {
			t.Errorf("the rollback has moved %d records", n)
		}

		b.settings.Restore.Savepoint = b.savepoint("kept").Name
		b.process(50)
		if n := b.outside(b.copies, 2); n > 0 {
			t.Errorf("the savepoint has moved %d records", n)
		}

		earlier := b.outside(b.copies, 5)
		b.settings.Restore.Savepoint = b.savepoint("spread").Name
		b.settings.Restore.SpreadKeys = true
		b.process(50)
		b.process(50)
		if n := b.outside(b.copies, 5) - earlier; n > 0 {
			t.Errorf("%d new records are not spread over five partitions", n)
		}
	})
}

func TestAGrownIntermediateTopicIsReadWhole(t *testing.T) {
	virtual.Test(t, testAGrownIntermediateTopicIsReadWhole)
}

func testAGrownIntermediateTopicIsReadWhole(t *testing.T) {
	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
	b.settings.Graph = b.graphOf(`
sources: {a: {topic: %s}, b: {topic: %s, time: {disorder: 1h}}}
sinks: {first: {from: a, topic: %[2]s}, second: {from: b, topic: %[3]s, partitioner: round_robin}}`,
		b.in, b.counts, b.copies)
	b.process(50)
	b.e.AddPartitions(b.counts, 5)
	b.e.AddPartitions(b.copies, 4)
	b.e.Produce(b.counts, kafkatest.Record{Partition: 4, Key: []byte("other"), Value: []byte("producer")})
	b.produced++
	b.process(50)

	if n := b.outside(b.counts, 4); n != 1 {
		t.Errorf("%d records are outside the first four partitions, want that of the other producer", n)
	}
	b.awaitManifest("all partitions of the output without keys", func(m *checkpoint.Manifest) bool {
		return m.Outputs[0].Partitions == 4 && m.Outputs[1].Partitions == 4
	})
}
