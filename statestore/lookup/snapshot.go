package lookup

import (
	"bytes"
	"context"
	"errors"
	"hash/maphash"
	"io"
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/snapfile"
)

// Besides a database, a checkpoint has snapshot files, whose entries are in no order. This file
// looks keys up in one of them. The first use reads the whole file, divides it into pages and
// indexes each; see index.go. A later lookup reads only the pages that may have its key.

// pageSize is the size of a page. A page of a snapshot file continues to the end of its last block.
const pageSize = 32 << 10

// snapshotFile is a delta, a part of a tail, or the whole state of a subtask with the fs or memory
// backend. A tail is the newest changes of a state store, while they are too few for a delta file of
// their own. A part of a tail is either a range of a journal file, which the state stores of a job
// share (layout.Extent), or bytes that are embedded in the handle. It consists of blocks only,
// without a file header.
type snapshotFile struct {
	cache    *Cache
	operator Operator
	// blob is the file in the checkpoint store. It is zero if the content is embedded in the handle
	// instead. inline then has that content.
	blob   record.Blob
	inline []byte
	// tail is the range that holds the part of a tail. It is zero for a whole file.
	tail  span
	pages *lazy[pageList]
}

// pageList is what a pass over a snapshot file has learned.
type pageList struct {
	seed  maphash.Seed
	pages []page
	// reserved is the memory of the indexes.
	reserved int64
}

// page describes where a page is in its snapshot file, and which entries it may have.
type page struct {
	span
	// framed is true if the span is a frame of a compressed file.
	framed bool
	// All entries are of the key groups from low to high.
	low, high record.KeyGroup
	// index is nil if there was no room for it.
	index *index
}

func (f *snapshotFile) load(ctx context.Context) (*pageList, error) {
	return f.pages.get(ctx, f.readPages)
}

func (f *snapshotFile) open(ctx context.Context) (io.ReadCloser, error) {
	if f.blob.Name == "" {
		return io.NopCloser(bytes.NewReader(f.inline)), nil
	}
	return f.cache.files.Open(ctx, f.blob)
}

// eachPage reads the pages in order. A part of a tail is one page.
func (f *snapshotFile) eachPage(ctx context.Context, visit func(snapfile.Place, snapfile.Page) error) error {
	if f.tail.size > 0 {
		data, err := f.readChecked(ctx, &page{span: f.tail})
		if err != nil {
			return err
		}
		return visit(snapfile.Place{Offset: f.tail.offset, Size: f.tail.size}, data)
	}
	in, err := f.open(ctx)
	if err != nil {
		return err
	}
	return errors.Join(snapfile.ReadPages(in, f.operator.Groups, pageSize, visit), in.Close())
}

// readPages reads the whole file, indexes its pages and caches them.
func (f *snapshotFile) readPages(ctx context.Context) (*pageList, error) {
	list := &pageList{seed: maphash.MakeSeed()}
	var entries []located
	err := f.eachPage(ctx, func(at snapfile.Place, data snapfile.Page) (err error) {
		p := page{span: span{at.Offset, at.Size}, framed: at.Framed, low: math.MaxUint16}
		if entries, err = f.locate(entries[:0], list.seed, &p, data); err != nil {
			return err
		}
		if size := indexBytes(len(entries)); indexable(len(data)) && f.cache.ranges.reserve(size) {
			p.index = newIndex(entries, len(data))
			list.reserved += size
		}
		list.pages = append(list.pages, p)
		if f.blob.Name != "" {
			f.cache.ranges.put(f.blob.Name, p.span, data)
		}
		return context.Cause(ctx)
	})
	if err != nil {
		f.cache.ranges.unreserve(list.reserved)
		return nil, err
	}
	return list, nil
}

// locate appends the entries of a page, and notes its key groups in p.
func (f *snapshotFile) locate(entries []located, seed maphash.Seed, p *page, data snapfile.Page) ([]located, error) {
	for start := 0; start < len(data); {
		b, err := data.Block(start, f.operator.Groups)
		if err != nil {
			return nil, err
		}
		p.low, p.high = min(p.low, b.Group), max(p.high, b.Group)
		h, prefixOf := newHasher(seed, string(b.Table), b.Group), f.operator.prefixOf(string(b.Table))
		for at := b.Start; at < b.End; {
			key, _, next, err := data.Entry(&b, at)
			if err != nil {
				return nil, err
			}
			entries, at = append(entries, located{h.hash(prefixOf(key)), uint32(at)}), next //nolint:gosec // see indexable
		}
		start = b.End
	}
	return entries, nil
}

// close frees the indexes. No read may be in progress.
func (f *snapshotFile) close() {
	if list := f.pages.value.Load(); list != nil {
		f.cache.ranges.unreserve(list.reserved)
	}
}

// query selects the entries of a table and key group that have one prefix.
type query struct {
	table  string
	group  record.KeyGroup
	prefix []byte
}

// search calls visit for the entries of q, page by page from the last one, until visit has returned
// false. Within a page the entries come in the order of writing, and all are visited. value is nil
// for a deleted key. visit may get entries with other prefixes too.
func (f *snapshotFile) search(
	ctx context.Context, q *query, visit func(page int, key, value []byte) (more bool),
) error {
	list, err := f.load(ctx)
	if err != nil {
		return err
	}
	hash := newHasher(list.seed, q.table, q.group).hash(q.prefix)
	more := true
	var offsets []int
	for i := len(list.pages) - 1; i >= 0 && more; i-- {
		p := &list.pages[i]
		if q.group < p.low || q.group > p.high {
			continue
		}
		offsets = nil
		if p.index != nil {
			if offsets = p.index.appendOffsets(nil, hash); offsets == nil {
				continue
			}
		}
		data, err := f.read(ctx, p)
		if err == nil {
			err = f.searchPage(data, q, offsets, func(key, value []byte) { more = visit(i, key, value) && more })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// searchPage visits the entries of q's table and key group at the given offsets, or all of them if
// offsets is nil.
func (f *snapshotFile) searchPage(data snapfile.Page, q *query, offsets []int, visit func(key, value []byte)) error {
	// Without an index, the first inner loop reads each wanted block in full. With one, the second
	// reads the entries at offsets. An offset in a block of another table or key group is a hash
	// collision, and is skipped.
	all := offsets == nil
	for start := 0; start < len(data) && (all || len(offsets) > 0); {
		b, err := data.Block(start, f.operator.Groups)
		if err != nil {
			return err
		}
		start = b.End
		wanted := b.Group == q.group && string(b.Table) == q.table
		for at := b.Start; all && wanted && at < b.End; {
			if at, err = visitEntry(data, &b, at, visit); err != nil {
				return err
			}
		}
		for ; len(offsets) > 0 && offsets[0] < b.End; offsets = offsets[1:] {
			if !wanted {
				continue
			}
			if _, err = visitEntry(data, &b, offsets[0], visit); err != nil {
				return err
			}
		}
	}
	return nil
}

func visitEntry(
	data snapfile.Page, b *snapfile.Block, offset int, visit func(key, value []byte),
) (next int, err error) {
	key, value, next, err := data.Entry(b, offset)
	if err == nil {
		visit(key, value)
	}
	return next, err
}

// read returns the content of a page, from the cache if it is there. A file inside a handle is in
// memory and was verified by readPages, so it bypasses the cache.
func (f *snapshotFile) read(ctx context.Context, p *page) (snapfile.Page, error) {
	if f.blob.Name == "" && p.framed {
		return snapfile.CheckFrame(f.inline[p.offset : p.offset+p.size])
	}
	if f.blob.Name == "" {
		return f.inline[p.offset : p.offset+p.size], nil
	}
	if data := f.cache.ranges.get(f.blob.Name, p.span); data != nil {
		return data, nil
	}
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	checked, err := f.readChecked(ctx, p)
	if err == nil {
		f.cache.ranges.put(f.blob.Name, p.span, checked)
	}
	return checked, err
}

// readChecked reads a page without the cache, and verifies it.
func (f *snapshotFile) readChecked(ctx context.Context, p *page) (snapfile.Page, error) {
	if f.blob.Name == "" {
		return snapfile.CheckPage(f.inline[p.offset : p.offset+p.size])
	}
	data, err := readRange(ctx, f.cache.files, f.blob, p.span)
	if err != nil {
		return nil, err
	}
	if p.framed {
		return snapfile.CheckFrame(data)
	}
	return snapfile.CheckPage(data)
}
