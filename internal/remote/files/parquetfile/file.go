package parquetfile

import (
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
)

const (
	// rowGroupBytes is the size at which a row group leaves the memory.
	rowGroupBytes = 16 << 20
	// pagesBytes is shared by the open pages of all columns, each within minPage and maxPage.
	pagesBytes, minPage, maxPage = 4 << 20, 4 << 10, 256 << 10
)

// File writes the values of columns with bounded memory. It belongs to one goroutine.
type File struct {
	*parquet.GenericWriter[any]
	// out is the destination, which Close switches to a buffer.
	out *redirect
	// flushed is the size of the file before the open row group.
	flushed int64
}

// NewFile starts a file. It uses plain encoding and pages of version 1, which old readers know too.
func NewFile(to io.Writer, columns *parquet.Schema, codec compress.Codec, more ...parquet.WriterOption) *File {
	out := &redirect{to}
	options := append([]parquet.WriterOption{
		columns, parquet.Compression(codec), parquet.DataPageVersion(1),
		parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain), parquet.DataPageStatistics(false),
		parquet.PageBufferSize(min(max(pagesBytes/len(columns.Columns()), minPage), maxPage)),
	}, more...)
	return &File{out: out, GenericWriter: parquet.NewGenericWriter[any](out, options...)}
}

// Reset starts another file with the same buffers.
func (w *File) Reset(to io.Writer) {
	w.out.Writer, w.flushed = to, 0
	w.GenericWriter.Reset(w.out)
}

// FlushIfFull ends the row group if that is large enough. Call it between two rows.
func (w *File) FlushIfFull() error {
	if w.Size()-w.flushed < rowGroupBytes {
		return nil
	}
	err := w.Flush()
	w.flushed = w.Size()
	return err
}
