package keyindex

import (
	"cmp"
	"encoding/binary"
	"hash/maphash"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
)

// Hash stands for a key. It has 128 bits, and seeds that no producer knows, so two keys of a table
// do not share one in practice. It means nothing outside its Index.
type Hash struct{ high, low uint64 }

// Compare orders hashes.
func Compare(a, b Hash) int {
	if a.high != b.high {
		return cmp.Compare(a.high, b.high)
	}
	return cmp.Compare(a.low, b.low)
}

// Hash returns the hash of the values of the key columns. A widened column keeps its hashes.
func (x *Index) Hash(key parquet.Row) Hash {
	text := x.text[:0]
	for i, v := range key {
		leaf := x.layout.Leaves[i]
		_, isDecimal := leaf.Type.(ice.DecimalType)
		switch kind := v.Kind(); {
		case v.IsNull():
			text = append(text, 0)
		case isDecimal, kind == parquet.Int32, kind == parquet.Int64:
			wide := datafile.Unscaled(leaf.AsKey(v))
			text = append(append(text, 1), wide[:]...)
		default:
			start := len(text)
			text = v.AppendBytes(append(text, 1, 0, 0, 0, 0))
			binary.LittleEndian.PutUint32(text[start+1:], uint32(len(text)-start))
		}
	}
	x.text = text
	return Hash{maphash.Bytes(x.seeds[0], text), maphash.Bytes(x.seeds[1], text)}
}
