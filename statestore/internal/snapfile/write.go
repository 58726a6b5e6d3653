package snapfile

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Version is the version of the format. A released version never changes.
const Version = layout.FormatSnapshotFile

const (
	magic = "WEIRDUMP"
	// fileHeader and blockHeader are the sizes of the two headers, in bytes.
	fileHeader  = 16
	blockHeader = 8
	// blockTarget is the size at which Add ends a block.
	blockTarget = 1 << 20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Writer writes a snapshot file. The zero value is ready for Start.
type Writer struct {
	w     io.Writer
	table string
	group record.KeyGroup
	// block is the current block, with room for its header, which flush fills in.
	block   []byte
	entries uint64
	// ctx, if not nil, ends the writing early. Only CompressAll sets it.
	ctx   context.Context //nolint:containedctx // it lasts for one file
	stats Stats
}

// Start writes the header of a file for a job with the given number of key groups. The Writer
// reuses its buffer from the previous file.
func (d *Writer) Start(w io.Writer, groups int) error {
	*d = Writer{w: w, block: d.block[:0]}
	return writeHeader(w, Version, groups)
}

func writeHeader(w io.Writer, version uint32, groups int) error {
	header := binary.BigEndian.AppendUint32([]byte(magic), version)
	_, err := w.Write(binary.BigEndian.AppendUint32(header, uint32(groups)))
	return err
}

// Begin ends the current block. The entries that follow belong to table and group.
func (d *Writer) Begin(table string, group record.KeyGroup) error {
	err := d.flush()
	d.table, d.group = table, group
	return err
}

// Add appends an entry, or the deletion of key. It ends the block once that has 1 MiB.
func (d *Writer) Add(key, value []byte, deleted bool) error {
	d.add(key, value, deleted)
	if len(d.block) < blockTarget {
		return nil
	}
	return d.flush()
}

// Append appends an entry of any table and key group, without a call to Begin. It first ends the
// current block if that belongs to another table or key group, or has at least blockSize bytes.
func (d *Writer) Append(e Entry, blockSize int) error {
	if d.table != e.Table || d.group != e.Group || len(d.block) >= blockSize {
		if err := d.Begin(e.Table, e.Group); err != nil {
			return err
		}
	}
	d.add(e.Key, e.Value, e.Deleted)
	return nil
}

func (d *Writer) add(key, value []byte, deleted bool) {
	if len(d.block) == 0 {
		d.head(d.table, d.group)
	}
	d.block = binary.AppendUvarint(d.block, uint64(len(key)))
	if deleted {
		d.block = append(append(d.block, 0), key...)
	} else {
		d.block = binary.AppendUvarint(d.block, uint64(len(value))+1)
		d.block = append(append(d.block, key...), value...)
	}
	d.entries++
}

// head begins a block.
func (d *Writer) head(table string, group record.KeyGroup) {
	d.block = append(d.block[:0], make([]byte, blockHeader)...)
	d.block = appendString(d.block, table)
	d.block = binary.AppendUvarint(d.block, uint64(group))
}

// flush completes the header of the current block, if there is one, and writes the block.
func (d *Writer) flush() error {
	if len(d.block) == 0 {
		return nil
	}
	if d.ctx != nil && d.ctx.Err() != nil {
		return context.Cause(d.ctx)
	}
	payload := d.block[blockHeader:]
	binary.BigEndian.PutUint32(d.block, uint32(len(payload)))
	binary.BigEndian.PutUint32(d.block[4:], crc32.Checksum(payload, castagnoli))
	_, err := d.w.Write(d.block)
	d.block = d.block[:0]
	return err
}

// Finish writes the last block. It does not close or flush the underlying writer.
func (d *Writer) Finish() error {
	if err := d.flush(); err != nil {
		return err
	}
	d.block = append(d.block[:0], make([]byte, blockHeader+1)...) // an empty name
	d.block = binary.AppendUvarint(d.block, d.entries)
	return d.flush()
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// WriteFile writes a whole file to w: the header, the entries that fill adds, and the last block.
func (d *Writer) WriteFile(w io.Writer, groups int, fill func(*Writer) error) error {
	if err := d.Start(w, groups); err != nil {
		return err
	}
	if err := fill(d); err != nil {
		return err
	}
	return d.Finish()
}

// AddPage appends the entries of a page of a job with the given number of key groups.
func (d *Writer) AddPage(p Page, groups int) error {
	return p.Visit(groups, func(e Entry) error { return d.Append(e, blockTarget) })
}

// ErrPageFull means that the entries do not fit into a page.
var ErrPageFull = errors.New("the entries exceed the size of the page")

// WritePage returns the entries that fill adds as a page of at most limit bytes, or ErrPageFull.
func (d *Writer) WritePage(limit int, fill func(*Writer) error) (Page, error) {
	out := pageBuffer{limit: limit}
	*d = Writer{w: &out, block: d.block[:0]}
	if err := fill(d); err != nil {
		return nil, err
	}
	err := d.flush()
	return out.page, err
}

// pageBuffer collects the blocks for WritePage, up to limit bytes.
type pageBuffer struct {
	page  Page
	limit int
}

func (b *pageBuffer) Write(block []byte) (int, error) {
	if len(b.page)+len(block) > b.limit {
		return 0, ErrPageFull
	}
	b.page = append(b.page, block...)
	return len(block), nil
}
