package multiset

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/base/spill"
)

const (
	// bucketCount buffers of blockBytes each are in memory while records are added.
	bucketCount, blockBytes = 256, 12 << 10
	// classBits is the room for an entry's class, below its sample.
	classBits = 4
)

// foldedEntries is the number of entries whose groups fold holds in memory, at about 120 bytes each.
// Tests lower it.
var foldedEntries int64 = 1 << 17

// entry stands for one record.
type entry struct {
	// id is the hash by which records are grouped. row is that of a key's content with Options.ByKey, the
	// timestamp with Options.ComparesTimes, and otherwise 0.
	id, row uint64
	class   Class
	sample  sampleRef
}

// bucket has the entries whose IDs end in the same bits, in the order of their arrival.
type bucket struct {
	blocks []*spill.Block
	// open has the entries after those in blocks.
	open []byte
	// entries counts all entries. expected and actual count those that can be a difference, and sum is
	// the difference between the sums of their IDs.
	entries, expected, actual int64
	sum                       uint64
}

func (b *bucket) isBalanced() bool { return b.expected == b.actual && b.sum == 0 }

// buckets stores entries in one temporary file.
type buckets struct {
	file spill.File
	// hasRows is true if the entries are stored with their field row.
	hasRows bool
	all     [bucketCount]bucket
}

func newBuckets(dir string, hasRows bool) *buckets {
	return &buckets{file: spill.File{Dir: dir}, hasRows: hasRows}
}

func (s *buckets) add(e entry) error {
	b := &s.all[e.id%bucketCount]
	b.entries++
	switch {
	case !e.class.isCounted():
	case e.class.isExpected():
		b.expected, b.sum = b.expected+1, b.sum+e.id
	default:
		b.actual, b.sum = b.actual+1, b.sum-e.id
	}

	b.open = binary.LittleEndian.AppendUint64(b.open, e.id)
	b.open = binary.LittleEndian.AppendUint64(b.open, uint64(e.sample)<<classBits|uint64(e.class))
	if s.hasRows {
		b.open = binary.LittleEndian.AppendUint64(b.open, e.row)
	}
	if len(b.open) < blockBytes {
		return nil
	}

	block, err := s.file.Add(b.open)
	if err == nil {
		b.blocks, b.open = append(b.blocks, block), b.open[:0]
	}
	return err
}

// each visits the entries of a bucket in their order.
func (s *buckets) each(b *bucket, visit func(entry)) error {
	for _, block := range b.blocks {
		encoded, err := block.Read()
		if err != nil {
			return err
		}
		s.decode(encoded, visit)
	}
	s.decode(b.open, visit)
	return nil
}

func (s *buckets) decode(encoded []byte, visit func(entry)) {
	next := func() uint64 {
		n := binary.LittleEndian.Uint64(encoded)
		encoded = encoded[8:]
		return n
	}
	for len(encoded) > 0 {
		id, rest := next(), next()
		e := entry{id: id, class: Class(rest & (1<<classBits - 1)), sample: sampleRef(rest >> classBits)}
		if s.hasRows {
			e.row = next()
		}
		visit(e)
	}
}

// fold passes the entries of b with one ID to add, and then their group to judge. It reads a large
// bucket several times, each time for another part of the IDs.
func fold[G any](s *buckets, b *bucket, add func(*G, entry), judge func(*G) error) error {
	parts := uint64(b.entries/foldedEntries + 1)
	for part := range parts {
		var groups []G
		index := map[uint64]int{}
		err := s.each(b, func(e entry) {
			if e.id/bucketCount%parts != part {
				return
			}
			i, known := index[e.id]
			if !known {
				i, index[e.id], groups = len(groups), len(groups), append(groups, *new(G))
			}
			add(&groups[i], e)
		})

		for i := 0; i < len(groups) && err == nil; i++ {
			err = judge(&groups[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *buckets) close() {
	for i := range s.all {
		release(s.all[i].blocks)
	}
}

func release(blocks []*spill.Block) {
	for _, block := range blocks {
		_ = block.Release() // the file has no name, so an error leaves nothing behind
	}
}
