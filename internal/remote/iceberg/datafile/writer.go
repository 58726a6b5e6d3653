package datafile

import (
	"io"
	"strings"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/weirstream/weir/internal/remote/files/parquetfile"
)

// The values of rows are collected by column until they reach one of these limits.
const batchValues, batchBytes = 4096, 128 << 10

// Writer writes one file after another. It belongs to one goroutine.
type Writer struct {
	file    *parquetfile.File
	metrics []metrics
	// batch has the values that file has not got yet, and text has their bytes.
	batch  [][]parquet.Value
	values int
	text   []byte
	rows   int64
}

// NewWriter returns a writer that follows the table's properties for compression and metrics.
func (l *Layout) NewWriter(properties map[string]string) *Writer {
	w := &Writer{batch: make([][]parquet.Value, len(l.Leaves))}
	var options []parquet.WriterOption
	for i, leaf := range l.Leaves {
		w.metrics = append(w.metrics, metrics{leaf: leaf, mode: modeOf(leaf, i, properties)})
		// Java would also skip row groups by its signed order; see metrics.bounds.
		if _, isUUID := leaf.Type.(ice.UUIDType); isUUID {
			options = append(options, parquet.SkipPageBounds(l.file.Columns()[i]...))
		}
	}
	w.file = parquetfile.NewFile(io.Discard, l.file, codecOf(properties["write.parquet.compression-codec"]), options...)
	return w
}

func codecOf(name string) compress.Codec {
	switch strings.ToLower(name) {
	case "snappy":
		return &parquet.Snappy
	case "gzip":
		return &parquet.Gzip
	case "uncompressed":
		return &parquet.Uncompressed
	}
	return &parquet.Zstd
}

// Begin starts a file.
func (w *Writer) Begin(to io.Writer) {
	w.file.Reset(to)
	for i, m := range w.metrics {
		w.metrics[i], w.batch[i] = metrics{leaf: m.leaf, mode: m.mode}, w.batch[i][:0]
	}
	w.rows, w.values, w.text = 0, 0, w.text[:0]
}

// Add copies a row into the file.
func (w *Writer) Add(row parquet.Row) error {
	for _, v := range row {
		column := v.Column()
		if kind := v.Kind(); kind == parquet.ByteArray || kind == parquet.FixedLenByteArray {
			start := len(w.text)
			w.text = append(w.text, v.ByteArray()...)
			v = kind.Value(w.text[start:]).Level(v.RepetitionLevel(), v.DefinitionLevel(), column)
		}
		w.batch[column] = append(w.batch[column], v)
	}
	w.rows++
	w.values += len(row)
	if w.values < batchValues && len(w.text) < batchBytes {
		return nil
	}
	return w.writeBatch()
}

func (w *Writer) writeBatch() error {
	if w.values == 0 {
		return nil
	}
	for i, column := range w.file.ColumnWriters() {
		w.metrics[i].add(w.batch[i])
		if _, err := column.WriteRowValues(w.batch[i]); err != nil {
			return err
		}
		w.batch[i] = w.batch[i][:0]
	}
	w.values, w.text = 0, w.text[:0]
	return w.file.FlushIfFull()
}

// End completes the file, and returns the number of its rows.
func (w *Writer) End() (rows int64, err error) {
	if err := w.writeBatch(); err != nil {
		return 0, err
	}
	return w.rows, w.file.Close()
}

// Describe adds the metrics of the completed file to its entry for a manifest.
func (w *Writer) Describe(entry *ice.DataFileBuilder) {
	sizes, values, nulls, nans := map[int]int64{}, map[int]int64{}, map[int]int64{}, map[int]int64{}
	lower, upper := map[int][]byte{}, map[int][]byte{}
	var offsets []int64
	for _, group := range w.file.File().Metadata().RowGroups {
		offsets = append(offsets, group.FileOffset)
		for i, m := range w.metrics {
			if m.mode != noMetrics {
				sizes[m.leaf.ID] += group.Columns[i].MetaData.TotalCompressedSize
			}
		}
	}
	for _, m := range w.metrics {
		id := m.leaf.ID
		if m.mode == noMetrics {
			continue
		}
		values[id], nulls[id] = w.rows, m.nulls
		if m.leaf.Kind == parquet.Float || m.leaf.Kind == parquet.Double {
			nans[id] = m.nans
		}
		low, high := m.bounds()
		if low != nil {
			lower[id] = low
		}
		if high != nil {
			upper[id] = high
		}
	}
	entry.ColumnSizes(sizes).ValueCounts(values).NullValueCounts(nulls).NaNValueCounts(nans)
	entry.LowerBoundValues(lower).UpperBoundValues(upper).SplitOffsets(offsets)
}
