package parquetfile

import (
	"bytes"
	"encoding/binary"
	"io"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

const (
	// maxBoundBytes is the size of the longest minimum or maximum in a footer.
	maxBoundBytes = 256
	// A file ends with its footer, the footer's length in four bytes, and magic.
	magic        = "PAR1"
	trailerBytes = 4 + len(magic)
)

// redirect is a writer whose destination can change.
type redirect struct{ io.Writer }

// Close writes the last row group and the footer.
//
// The Parquet library puts the minimum and the maximum of each column into the footer, however long
// they are. Its option to skip them leaves empty bounds in the page index, by which readers would
// skip rows. So Close catches the end of the file in a buffer, and replaces the footer there by one
// without the long bounds.
func (w *Writer) Close() error {
	if err := w.writeBatch(); err != nil {
		return err
	}
	if err := w.file.Flush(); err != nil {
		return err
	}

	var tail bytes.Buffer
	to := w.out.Writer
	w.out.Writer = &tail
	if err := w.file.Close(); err != nil {
		return err
	}

	metadata := w.Metadata()
	dropLongBounds(metadata)
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), metadata)
	if err != nil {
		return err
	}

	trailer := tail.Len() - trailerBytes
	start := trailer - int(binary.LittleEndian.Uint32(tail.Bytes()[trailer:]))
	end := append(tail.Bytes()[:start], footer...)
	end = binary.LittleEndian.AppendUint32(end, uint32(len(footer))) //nolint:gosec // the old footer was no shorter
	_, err = to.Write(append(end, magic...))
	return err
}

// Metadata returns the footer of the completed file.
func (w *Writer) Metadata() *format.FileMetaData { return w.file.File().Metadata() }

// dropLongBounds removes the minimum and the maximum of a column if one of them exceeds
// maxBoundBytes. It does not shorten them, because some readers take them for actual values.
func dropLongBounds(metadata *format.FileMetaData) {
	for _, group := range metadata.RowGroups {
		for i := range group.Columns {
			s := &group.Columns[i].MetaData.Statistics
			if max(len(s.MinValue), len(s.MaxValue)) > maxBoundBytes {
				s.MinValue, s.MaxValue, s.Min, s.Max = nil, nil, nil, nil
			}
		}
	}
}
