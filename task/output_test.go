package task

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// keyLog is a sink that notes the keys that it takes.
type keyLog struct {
	Sink
	compacted bool
	keys      []string
}

func (k *keyLog) Write(_ int, records []record.Record) error {
	for i, r := range records {
		if r.Key == nil && k.compacted {
			return &record.RefusedError{Index: i, Reason: record.RefusedKey}
		}
		k.keys = append(k.keys, string(r.Key))
	}
	return nil
}

func TestOnlyACompactedTopicGetsSpareKeys(t *testing.T) {
	for compacted, want := range map[bool]string{false: `["a" "" "c" ""] 4`, true: `["a" "b" "c" "d"] 4`} {
		sink := &keyLog{compacted: compacted}
		s := &Subtask{opts: Options{Sink: sink}}
		err := s.write(0, 0, []record.Record{
			{Key: []byte("a")}, {Key: []byte("b"), Side: topology.SpareKeySide},
			{Key: []byte("c")}, {Key: []byte("d"), Side: topology.SpareKeySide},
		})

		got := fmt.Sprintf("%q %d", sink.keys, s.stats.RecordsOut.Load())
		if err != nil || got != want {
			t.Errorf("compacted is %t: got %s and %v, want %s", compacted, got, err, want)
		}
	}
}
