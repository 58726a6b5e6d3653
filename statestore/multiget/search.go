package multiget

import (
	"bytes"
	"context"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/block/blockkind"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
)

// search looks up a batch of keys in one SSTable after another, from the newest on. It keeps the
// blocks of the previous key, because the next key is often nearby.
type search struct {
	reader *Reader
	found  func(Key, []byte) error
	// indexes[0] reads an SSTable's top index block. indexes[1] reads the index block below that,
	// if the SSTable has a two-level index.
	indexes [2]index
	entries colblk.DataBlockIter
	at      place // of entries
	// buffers provides the memory for data blocks, which keeps them out of the block cache.
	buffers *block.BufferPool
	// largest is the stored size of the largest block that buffers has held. If that is large, close
	// frees the buffers instead of keeping them for the next search.
	largest uint64
}

// refusedError carries an error of the callback back to Get. It has no Unwrap, so that the error is
// not mistaken for one of an SSTable.
type refusedError struct{ error }

// place is where a block lies.
type place struct {
	table *table
	block.Handle
}

// index is an iterator over an index block, and the place of the block that it has loaded.
type index struct {
	colblk.IndexIter
	at place
}

func newSearch(r *Reader, found func(Key, []byte) error) *search {
	s := &search{reader: r, found: found, buffers: r.buffers.take()}
	s.entries.InitOnce(r.schema, r.options.Comparer, nil)
	return s
}

// prefetchAhead is the number of keys whose bits of a filter are loaded into the CPU cache together.
const prefetchAhead = 32

// through searches t for the keys that no newer SSTable has answered.
func (s *search) through(t *table, keys []Key) (err error) {
	f := t.cachedFilter()
	defer func() { f.block.Release() }()
	for i := range keys {
		if i%prefetchAhead == 0 {
			f.prefetch(keys[i:min(len(keys), i+prefetchAhead)])
		}
		k := &keys[i]
		if k.answered || !f.mayContain(k.hash) {
			continue
		}
		k.answered, err = s.answer(t, *k)
		// The key is not in t, and no filter was in memory to say so. Loading it may pay off.
		if err == nil && !k.answered && !f.found {
			f, err = t.missed()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// answer reports whether t has a value or a tombstone for k. It passes a value to s.found.
func (s *search) answer(t *table, k Key) (bool, error) {
	at, ok, err := s.indexes[0].seek(place{t, t.index}, k.Bytes)
	if ok && t.twoLevels {
		at, ok, err = s.indexes[1].seek(at, k.Bytes)
	}
	if !ok {
		return false, err
	}
	if err := s.load(at); err != nil {
		return false, err
	}
	entry := s.entries.SeekGE(k.Bytes, 0)
	if entry == nil || !bytes.Equal(entry.K.UserKey, k.Bytes) {
		return false, nil
	}
	switch entry.Kind() {
	case pebble.InternalKeyKindSet, pebble.InternalKeyKindSetWithDelete:
		if err := s.found(k, entry.InPlaceValue()); err != nil {
			return false, refusedError{err}
		}
		return true, nil
	case pebble.InternalKeyKindDelete:
		return true, nil
	default:
		return false, ErrUnsupported
	}
}

// seek loads the index block at the given place, and returns the place of the block that may have
// key. ok is false if key is beyond the last key of that index.
func (x *index) seek(at place, key []byte) (next place, ok bool, err error) {
	if x.at != at {
		b, err := at.table.blocks.Read(context.Background(), block.NoReadEnv, nil, at.Handle, blockkind.Index,
			colblk.InitIndexBlockMetadata)
		if err == nil {
			err = x.InitHandle(at.table.options.Comparer, b, block.NoTransforms)
		}
		if err != nil {
			return next, false, err
		}
		x.at = at
	}
	if !x.SeekGE(key) {
		return next, false, nil
	}
	to, err := x.BlockHandleWithProperties()
	return place{at.table, to.Handle}, err == nil, err
}

// load points s.entries at a data block. It reads nothing if that block is already loaded.
func (s *search) load(at place) error {
	if s.at == at {
		return nil
	}
	s.largest = max(s.largest, at.Length)
	_ = s.entries.Close() // frees its buffer, and cannot fail
	b, err := at.table.blocks.Read(context.Background(), block.ReadEnv{BufferPool: s.buffers}, nil, at.Handle,
		blockkind.SSTableData,
		func(m *block.Metadata, data []byte) error {
			return colblk.InitDataBlockMetadata(s.reader.schema, m, data)
		})
	if err != nil {
		return err
	}
	s.at = at
	return s.entries.InitHandle(s.reader.options.Comparer, b, block.NoTransforms)
}

func (s *search) close() {
	_, _, _ = s.indexes[0].Close(), s.indexes[1].Close(), s.entries.Close() // they cannot fail
	s.reader.buffers.put(s.buffers, s.largest)
}
