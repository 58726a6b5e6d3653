package tables

import (
	"bytes"

	"github.com/weirstream/weir/record"
)

// Warmer is the part of a table that prefetches. Warm loads the entries for the keys of records
// into the cache. It may handle only a prefix of records, and returns the length of that prefix.
type Warmer interface {
	Warm(records []record.Record, group func(*record.Record) record.KeyGroup) int
}

type fetcher interface{ Fetching() bool }

// Fetching reports whether the last Warm of a table has found that the operator's state misses the
// cache often. It then pays to compute the keys of the operator's other tables ahead.
func Fetching(table Warmer) bool {
	f := Optional[fetcher](table)
	return f != nil && f.Fetching()
}

// WarmAll prefetches the keys of all records.
func WarmAll(table Warmer, records []record.Record, group func(*record.Record) record.KeyGroup) {
	for len(records) > 0 {
		records = records[table.Warm(records, group):]
	}
}

// The limits of Keys. A key beyond them is looked up alone when it is needed.
const maxKeys, maxKeyBytes = 2048, 256 << 10

// Keys collects state keys to prefetch them together. It is for keys that an operator computes,
// which Warmer.Warm cannot take from the input records.
type Keys struct {
	// shadows has a stand-in record for each key, because Warm takes records. bytes holds their
	// keys.
	shadows []record.Record
	bytes   []byte
}

// Add adds a copy of key, unless k is full.
func (k *Keys) Add(group record.KeyGroup, key []byte) {
	if from := len(k.bytes); len(k.shadows) < maxKeys && from+len(key) <= maxKeyBytes {
		k.bytes = append(k.bytes, key...)
		k.shadows = append(k.shadows, record.Record{Key: k.bytes[from:], Group: group})
	}
}

// AddOrWarm adds a copy of key. If k is full, it first prefetches the keys that k has. It skips a
// key that equals the previous one.
func (k *Keys) AddOrWarm(table Warmer, group record.KeyGroup, key []byte) {
	n := len(k.shadows)
	if n > 0 && k.shadows[n-1].Group == group && bytes.Equal(k.shadows[n-1].Key, key) {
		return
	}
	if n == maxKeys || len(k.bytes)+len(key) > maxKeyBytes {
		k.Warm(table)
	}
	k.Add(group, key)
}

// Warm prefetches the keys in table, and empties k.
func (k *Keys) Warm(table Warmer) {
	WarmAll(table, k.shadows, func(r *record.Record) record.KeyGroup { return r.Group })
	k.shadows, k.bytes = k.shadows[:0], k.bytes[:0]
}
