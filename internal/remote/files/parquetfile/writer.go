package parquetfile

import (
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
)

const (
	// The values of rows are collected by column until they reach one of these limits.
	batchValues, batchBytes = 4096, 128 << 10
	// rowGroupBytes is the size at which a row group leaves the memory.
	rowGroupBytes = 16 << 20
	// pagesBytes is shared by the open pages of all columns, each within minPage and maxPage.
	pagesBytes, minPage, maxPage = 4 << 20, 4 << 10, 256 << 10
)

// Writer writes packed rows to one file after another, with bounded memory. It belongs to one goroutine.
type Writer struct {
	// Observe, unless it is nil, sees all values of each column. They are valid during the call.
	Observe func(column int, values []parquet.Value)

	file  *parquet.GenericWriter[any]
	kinds []parquet.Kind
	// out is the destination, which Close switches to a buffer.
	out *redirect
	// flushed is the size of the file before the open row group.
	flushed int64
	// batch has the values that file has not got yet, and values counts them. They refer to packed.
	batch  [][]parquet.Value
	values int
	packed []byte
}

// NewWriter starts a file. It uses plain encoding and pages of version 1, which old readers know too.
func NewWriter(to io.Writer, columns *parquet.Schema, codec compress.Codec, more ...parquet.WriterOption) *Writer {
	w := &Writer{out: &redirect{to}, batch: make([][]parquet.Value, len(columns.Columns()))}
	for _, path := range columns.Columns() {
		leaf, _ := columns.Lookup(path...)
		w.kinds = append(w.kinds, leaf.Node.Type().Kind())
	}
	w.file = parquet.NewGenericWriter[any](w.out, append([]parquet.WriterOption{
		columns, parquet.Compression(codec), parquet.DataPageVersion(1),
		parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain), parquet.DataPageStatistics(false),
		parquet.PageBufferSize(min(max(pagesBytes/len(w.kinds), minPage), maxPage)),
	}, more...)...)
	return w
}

// Reset starts another file with the same buffers.
func (w *Writer) Reset(to io.Writer) {
	w.out.Writer, w.flushed = to, 0
	w.file.Reset(w.out)
	w.clearBatch()
}

// Add copies a packed row into the file. After an error the file is unusable.
func (w *Writer) Add(row []byte) error {
	start := len(w.packed)
	w.packed = append(w.packed, row...)
	w.values += unpack(w.batch, w.kinds, w.packed[start:])
	if w.values < batchValues && len(w.packed) < batchBytes {
		return nil
	}
	return w.writeBatch()
}

// writeBatch passes the batch on, and ends the row group if that is large enough.
func (w *Writer) writeBatch() error {
	if w.values == 0 {
		return nil
	}
	for i, column := range w.file.ColumnWriters() {
		if w.Observe != nil {
			w.Observe(i, w.batch[i])
		}
		if _, err := column.WriteRowValues(w.batch[i]); err != nil {
			return err
		}
	}
	w.clearBatch()

	if w.file.Size()-w.flushed < rowGroupBytes {
		return nil
	}
	err := w.file.Flush()
	w.flushed = w.file.Size()
	return err
}

func (w *Writer) clearBatch() {
	for i := range w.batch {
		w.batch[i] = w.batch[i][:0]
	}
	w.values, w.packed = 0, w.packed[:0]
}
