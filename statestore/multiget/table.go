package multiget

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/block/blockkind"
)

// ErrUnsupported means that an SSTable has records that only Pebble's own iterator can interpret.
var ErrUnsupported = errors.New("the SSTable contains records other than point sets and point deletes")

// table is the file of an SSTable, and the positions of its index and its filter.
type table struct {
	options sstable.ReaderOptions
	pins    *Pins
	pin     pin
	// opening lets one look-up open the file while others wait. The fields from file to hasFilter
	// do not change once file is set.
	opening sync.Mutex
	file    File
	blocks  *block.Reader
	// index leads to the blocks of entries, or with twoLevels to indexes that do.
	index     block.Handle
	twoLevels bool
	filter    block.Handle
	hasFilter bool
	// wasted is the number of blocks that were read in vain since the filter was last read.
	wasted atomic.Uint64
}

func (t *table) name() string { return t.options.CacheOpts.FileNum.String() + ".sst" }

// open opens the table, unless it is open.
func (t *table) open(files Files) error {
	t.opening.Lock()
	defer t.opening.Unlock()
	if t.file != nil {
		return nil
	}
	file, size, err := files.Open(t.name())
	if err != nil {
		return err
	}
	if err := t.readLayout(&readable{file, size}); err != nil {
		return errors.Join(err, file.Close())
	}
	t.file = file
	return nil
}

// readLayout finds the index and the filter in the file. It returns ErrUnsupported for an SSTable
// that search cannot read: one without columnar blocks, with range deletions, or with values
// outside its data blocks.
func (t *table) readLayout(from *readable) error {
	r, err := sstable.NewReader(context.Background(), from, t.options)
	if err != nil {
		return err
	}
	if format, _ := r.TableFormat(); !format.BlockColumnar() ||
		r.Attributes.Intersects(sstable.AttributeRangeDels|sstable.AttributeValueBlocks|sstable.AttributeBlobValues) {
		return ErrUnsupported
	}
	l, err := r.Layout()
	if err != nil {
		return err
	}
	t.blocks, t.index, t.twoLevels = r.BlockReader(), l.TopIndex, l.TopIndex.Length > 0
	if !t.twoLevels {
		t.index = l.Index[0]
	}
	t.filter, t.hasFilter = l.FilterByName(filterName)
	return nil
}

// blockWorth is the number of bytes of a filter that cost as much to read as one data block costs to
// search.
const blockWorth = 32 << 10

// heldFilter is a filter that is valid until its block is released.
type heldFilter struct {
	filter
	// found is false if the filter is not in memory.
	found bool
	block block.BufferHandle
}

func hold(b block.BufferHandle) heldFilter {
	if !b.Valid() {
		return heldFilter{}
	}
	return heldFilter{filter: filterOf(b.BlockData()), found: true, block: b}
}

// cachedFilter returns the filter if it is in memory.
func (t *table) cachedFilter() heldFilter {
	if !t.hasFilter {
		return heldFilter{}
	}
	if f := t.pins.use(&t.pin); f != nil {
		return heldFilter{filter: *f, found: true}
	}
	return hold(block.CacheBufferHandle(t.blocks.GetFromCache(t.filter)))
}

// missed counts a block read that the filter could have avoided. It loads the filter once such
// reads have cost as much as loading it. An SSTable that has all requested keys thus never loads
// its filter, and filters that do not fit in the cache at most double the cost.
func (t *table) missed() (heldFilter, error) {
	if !t.hasFilter || t.wasted.Add(1)*blockWorth < t.filter.Length {
		return heldFilter{}, nil
	}
	t.wasted.Store(0)
	b, err := t.blocks.Read(context.Background(), block.NoReadEnv, nil, t.filter, blockkind.Filter,
		func(*block.Metadata, []byte) error { return nil })
	if err != nil {
		return heldFilter{}, err
	}
	f := hold(b)
	t.pins.offer(&t.pin, f.filter)
	return f, nil
}

func (t *table) close() error {
	t.opening.Lock()
	defer t.opening.Unlock()
	t.pins.close(&t.pin)
	t.options.CacheOpts.CacheHandle.EvictFile(t.options.CacheOpts.FileNum)
	if t.file == nil {
		return nil
	}
	return t.file.Close()
}

// readable is a file as Pebble reads it.
type readable struct {
	File
	size int64
}

// ReadAt implements objstorage.Readable.
func (r *readable) ReadAt(_ context.Context, b []byte, at int64) error {
	if n, err := r.File.ReadAt(b, at); n < len(b) {
		return err
	}
	return nil
}

// Size implements objstorage.Readable.
func (r *readable) Size() int64 { return r.size }

// NewReadHandle implements objstorage.Readable.
func (r *readable) NewReadHandle(objstorage.ReadBeforeSize) objstorage.ReadHandle {
	h := objstorage.MakeNoopReadHandle(r)
	return &h
}
