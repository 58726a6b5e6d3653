package sidecar_test

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/faultproxy"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// lastBehindAnotherKey returns a pipeline that writes the last number of its input. Either an aggregate
// or a table compares the positions.
func (b *bench) lastBehindAnotherKey(asTable bool) *topology.Graph {
	return b.summing(func(s *topology.Spec) {
		once := topology.OperatorSpec{
			Name: "once", From: []string{"src"}, Key: "value",
			Args: []verb.Arg{{Name: "deduplicate", Items: []verb.Arg{{Name: "within", Text: "forever"}}}},
		}
		last := topology.OperatorSpec{Name: "sum", From: []string{"once"}, Key: `"all"`}
		if asTable {
			last.Args, last.Table = spectest.Map("n", "int(value)"), "true"
		} else {
			last.Args = spectest.Aggregate("n", "last(int(value))")
		}
		s.Operators = []topology.OperatorSpec{once, last}
	})
}

func TestOffsetsThatGoBackFreezeNoRow(t *testing.T) {
	rewinds := map[string]func(*bench){"seek": (*bench).seekBack, "recreated": (*bench).recreateInput}
	for name, rewind := range rewinds {
		for kind, asTable := range map[string]bool{"upsert": true, "aggregate": false} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				virtual.Test(t, func(t *testing.T) {
					b := newSumBench(t, kafkatest.Fake(t).Endpoint)
					b.settings.Graph = b.lastBehindAnotherKey(asTable)
					rewind(b)
				})
			})
		}
	}
}

// seekBack skips the number 2, and reads it later. The deduplication drops the 3 that follows it.
func (b *bench) seekBack() {
	b.produceAt(0, 1)
	b.reachSum(1)
	b.produceAt(0, 2, 3)
	b.settings.Restore.Seek = []string{atSecond(3)}
	b.reachSum(3)

	b.settings.Restore.Seek = []string{strings.Replace(atSecond(2), "=", "+force=", 1)}
	b.reachSum(2)
}

// recreateInput gives the new topic a number with an earlier timestamp, so that only its ID helps.
func (b *bench) recreateInput() {
	b.loseInput()
	b.produceAt(0, 1)
	b.reachSum(1)
}

// loseInput replaces the input with an empty topic, and accepts that.
func (b *bench) loseInput() {
	b.produceAt(0, 4, 5, 6)
	b.reachSum(6)
	b.e.DeleteTopic(b.in)
	b.e.CreateExactTopic(b.in, 2, "retention.ms=-1")
	b.acceptLoss()
}

// Without topic IDs, a recreated topic looks like a truncated one. Its first partition gets no record
// until the flag is gone.
func TestATruncationFreezesNoRowOnceItsFlagIsRemoved(t *testing.T) {
	for kind, asTable := range map[string]bool{"upsert": true, "aggregate": false} {
		t.Run(kind, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				b := newSumBench(t, fakeWith(t, faultproxy.Redpanda()).Endpoint)
				b.settings.Graph = b.lastBehindAnotherKey(asTable)
				b.loseInput()
				b.produceAt(1, 7)
				b.reachSum(7)

				b.settings.AcceptLoss = nil
				b.produceAt(0, 8)
				b.reachSum(8)
			})
		})
	}
}
