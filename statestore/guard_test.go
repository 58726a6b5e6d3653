package statestore_test

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/guard"
)

// bare counts by key with linear probing, and can do nothing else.
type bare struct{ keys, counts [2 * benchKeys]uint64 }

func (t *bare) add(key uint64) {
	at := key * 0x9e3779b97f4a7c15 >> 43
	for t.keys[at] != key+1 && t.keys[at] != 0 {
		at = (at + 1) % uint64(len(t.keys))
	}
	t.keys[at] = key + 1
	t.counts[at]++
}

// BenchmarkGuardUpsert increments random keys among a million, after prefetching them as an
// operator does. Its baseline is a bare hash table of numbers.
func BenchmarkGuardUpsert(b *testing.B) {
	_, t := openBench(b, statestore.Options{})
	fill(b, t)
	r := rand.New(rand.NewPCG(1, 2))
	records, keys := make([]record.Record, guard.Records), make([]byte, 8*guard.Records)
	for i := range records {
		key := keys[8*i : 8*i+8]
		records[i].Group, records[i].Key = benchKey(r.IntN(benchKeys), key), key
	}
	limit := new(bare)
	guard.Check(b, 10, func() {
		for i := range records {
			limit.add(binary.BigEndian.Uint64(records[i].Key))
		}
	}, func() {
		for i, seen := 0, 0; i < len(records); i++ {
			if i == seen {
				seen += t.Warm(records[i:], groupOf)
			}
			v, _, err := t.Upsert(records[i].Group, records[i].Key, 8)
			if err != nil {
				b.Fatal(err)
			}
			binary.BigEndian.PutUint64(v, binary.BigEndian.Uint64(v)+1)
		}
	})
}
