package position

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/weirstream/weir/record"
)

// The rows that an UNNEST makes of one record share its offset. Each gets its index among them in an
// internal header. A step that drops such headers leaves those rows to their order of arrival.

var indexHeader = []byte("row index")

const (
	// noIndex is the index of a record without the header.
	noIndex = 0
	// Each UNNEST shifts the index by indexBits, and adds its own number, counted from 1.
	indexBits = 21
	indexSize = 8
)

func isIndex(h record.Header) bool {
	return bytes.Equal(h.Key, indexHeader) && h.Internal() && len(h.Value) == len(record.InternalPrefix)+indexSize
}

func indexOf(r *record.Record) uint64 {
	for _, h := range slices.Backward(r.Headers) {
		if isIndex(h) {
			return binary.BigEndian.Uint64(h.Value[len(record.InternalPrefix):])
		}
	}
	return noIndex
}

// Indexer numbers the results of each record, which must follow each other. It implements step.Func.
type Indexer struct {
	last  indexed
	count uint64
}

// indexed identifies the record from which several results were made.
type indexed struct {
	source, partition int32
	offset            int64
	index             uint64
}

// Apply adds the header to r.
func (x *Indexer) Apply(b *record.Batch, r *record.Record) (bool, error) {
	of := indexed{r.Source, r.Partition, r.Offset, indexOf(r)}
	if of != x.last {
		x.last, x.count = of, 0
	}
	x.count = min(x.count+1, 1<<indexBits-1)
	if of.index > math.MaxUint64>>indexBits { // the index has no room for a further UNNEST
		return true, nil
	}

	value := append(b.Alloc(len(record.InternalPrefix) + indexSize)[:0], record.InternalPrefix...)
	value = binary.BigEndian.AppendUint64(value, of.index<<indexBits|x.count)
	r.Headers = append(slices.Clip(r.Headers), record.Header{Key: indexHeader, Value: value})
	return true, nil
}
