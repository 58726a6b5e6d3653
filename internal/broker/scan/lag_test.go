package scan

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/tests/faultproxy"
	"github.com/weirstream/weir/tests/kafkatest"
)

// laggingCluster has the topics "kept", with a compaction lag of an hour, and "lowered", without
// one. Offset 2 is their first record of that hour.
func laggingCluster(t *testing.T, options ...kfake.Opt) *kafka.Cluster {
	e := kafkatest.Fake(t, options...).Endpoint
	old := kafkatest.Record{Key: []byte("k"), Time: time.Now().Add(-2 * time.Hour)}
	for topic, lag := range map[string]string{"kept": "3600000", "lowered": "0"} {
		e.CreateExactTopic(topic, 1, LagSetting+"="+lag)
		e.Produce(topic, old, old)
		e.Produce(topic, kafkatest.Record{Key: old.Key, Time: time.Now()})
	}
	cluster, err := kafka.Open(t.Context(), kafka.Options{Brokers: e.Brokers()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster
}

func TestOnlyAGapWithinTheLagIsRuledOut(t *testing.T) {
	const hour = 3600000
	apache, other := laggingCluster(t), laggingCluster(t, kfake.MaxVersions(faultproxy.Redpanda().Versions()))
	at := func(offset int64, flags byte) []byte {
		batch := batchOf(offset, 1, 1)
		batch[flagsAt] = flags
		return batch
	}
	start, data := batchOf(0, 3, 3), at(4, transactionalFlag)
	single, marker := slices.Concat(start, data), slices.Concat(start, at(4, transactionalFlag|controlFlag))
	wide, thinned := slices.Concat(start, at(5, transactionalFlag)), slices.Concat(start, batchOf(3, 2, 1), at(6, 0))

	for name, c := range map[string]struct {
		lag    Lag
		log    []byte
		unused bool
	}{
		"before a transaction":       {Lag{apache, "kept", hour, nil}, single, true},
		"before a marker on Kafka":   {Lag{apache, "kept", hour, nil}, marker, false},
		"two offsets on Kafka":       {Lag{apache, "kept", hour, nil}, wide, false},
		"before a marker":            {Lag{other, "kept", hour, nil}, marker, true},
		"two offsets":                {Lag{other, "kept", hour, nil}, wide, true},
		"after a thinned batch":      {Lag{other, "kept", hour, nil}, thinned, false},
		"after an older gap":         {Lag{other, "kept", hour, nil}, slices.Concat(at(0, 0), at(2, 0), data), false},
		"after the lag was set":      {Lag{other, "kept", hour, []int64{3}}, single, true},
		"before the lag was set":     {Lag{other, "kept", hour, []int64{4}}, single, false},
		"in a new partition":         {Lag{other, "kept", hour, []int64{}}, single, false},
		"with a lag that is new":     {Lag{other, "kept", 0, nil}, single, false},
		"with a lag that is removed": {Lag{other, "lowered", hour, nil}, single, false},
	} {
		cursor := &Cursor{gaps: []Gaps{{Trimmed: true}}}
		cursor.gaps[0].note(c.log, Span{0, 10})
		c.lag.RuleOut(t.Context(), cursor)
		if got := cursor.Gaps(0); (got.Compacted == 0) != c.unused || !got.Trimmed {
			t.Errorf("%s: the gaps are %+v", name, got)
		}
	}
}

func TestOnlyTheFirstGapBeginsTheGaps(t *testing.T) {
	var g Gaps
	if g.BeginFrom(0) {
		t.Error("a partition without gaps has one")
	}
	for _, at := range []int64{5, 9} {
		g.add(Span{at, at + 1}, betweenBatches)
		if !g.BeginFrom(5) || g.BeginFrom(6) {
			t.Errorf("after a gap at %d, the gaps do not begin at 5: %+v", at, g)
		}
	}
}
