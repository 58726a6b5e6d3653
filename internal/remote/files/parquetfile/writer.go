package parquetfile

import (
	"io"

	"github.com/parquet-go/parquet-go"
)

const (
	// rowGroupBytes is the size at which a row group leaves the memory.
	rowGroupBytes = 16 << 20
	// pagesBytes is shared by the open pages of all columns, each within minPage and maxPage.
	pagesBytes, minPage, maxPage = 4 << 20, 4 << 10, 256 << 10
	// measureAfter is the number of bytes of JSON between two checks of the row group's size.
	measureAfter = 64 << 10
)

// Writer writes one file. It belongs to one goroutine.
type Writer struct {
	shredder shredder
	file     *parquet.GenericWriter[any]
	// out is the destination of file, which Close switches to a buffer.
	out *redirect
	row [1]parquet.Row
	// flushed is the size of the file before the open row group.
	flushed int64
	// unmeasured counts the bytes of JSON since the row group's size was last checked.
	unmeasured int
}

// NewWriter starts a file. It uses Snappy, plain encoding and pages of version 1, which old readers
// know too.
func (s *Schema) NewWriter(to io.Writer) *Writer {
	out := &redirect{to}
	return &Writer{
		out:      out,
		shredder: shredder{schema: s, columns: make([][]parquet.Value, s.root.end)},
		file: parquet.NewGenericWriter[any](out, s.file,
			parquet.Compression(&parquet.Snappy), parquet.DataPageVersion(1),
			parquet.DefaultEncodingFor(parquet.ByteArray, &parquet.Plain), parquet.DataPageStatistics(false),
			parquet.PageBufferSize(min(max(pagesBytes/s.root.end, minPage), maxPage))),
	}
}

// Add writes an object that Schema.Check has accepted. After an error the file is unusable.
func (w *Writer) Add(object []byte) error {
	s := &w.shredder
	if err := s.record(s.schema.root, object, levels{}); err != nil {
		return err
	}
	w.row[0], s.values = w.row[0][:0], 0
	for i, values := range s.columns {
		w.row[0], s.columns[i] = append(w.row[0], values...), values[:0]
	}
	if _, err := w.file.WriteRows(w.row[:]); err != nil {
		return err
	}
	w.unmeasured += len(object)
	if w.unmeasured < measureAfter {
		return nil
	}
	w.unmeasured = 0
	if w.file.Size()-w.flushed < rowGroupBytes {
		return nil
	}
	err := w.file.Flush()
	w.flushed = w.file.Size()
	return err
}
