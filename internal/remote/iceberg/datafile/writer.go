package datafile

import (
	"io"
	"strings"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/compress/zstd"

	"github.com/weirstream/weir/internal/remote/files/parquetfile"
)

// Writer writes one file after another. It belongs to one goroutine.
type Writer struct {
	file    *parquetfile.Writer
	metrics []metrics
	rows    int64
}

// NewWriter returns a writer that follows the table's properties for compression and metrics.
func (l *Layout) NewWriter(properties map[string]string) *Writer {
	w := &Writer{}
	var options []parquet.WriterOption
	for i, leaf := range l.Leaves {
		w.metrics = append(w.metrics, metrics{leaf: leaf, mode: modeOf(leaf, i, properties)})
		// Java would also skip row groups by its signed order; see metrics.bounds.
		if _, isUUID := leaf.Type.(ice.UUIDType); isUUID {
			options = append(options, parquet.SkipPageBounds(l.file.Columns()[i]...))
		}
	}
	w.file = parquetfile.NewWriter(io.Discard, l.file, codecOf(properties["write.parquet.compression-codec"]), options...)
	w.file.Observe = func(column int, values []parquet.Value) { w.metrics[column].add(values) }
	return w
}

// fastZstd needs half the CPU time of the default level, for files of about the same size. All writers
// share its pool of encoders.
var fastZstd = &zstd.Codec{Level: zstd.SpeedFastest}

func codecOf(name string) compress.Codec {
	switch strings.ToLower(name) {
	case "snappy":
		return &parquet.Snappy
	case "gzip":
		return &parquet.Gzip
	case "uncompressed":
		return &parquet.Uncompressed
	}
	return fastZstd
}

// Begin starts a file.
func (w *Writer) Begin(to io.Writer) {
	w.file.Reset(to)
	for i, m := range w.metrics {
		w.metrics[i] = metrics{leaf: m.leaf, mode: m.mode}
	}
	w.rows = 0
}

// Add copies a packed row into the file; see parquetfile.Pack.
func (w *Writer) Add(row []byte) error {
	w.rows++
	return w.file.Add(row)
}

// End completes the file, and returns the number of its rows.
func (w *Writer) End() (rows int64, err error) { return w.rows, w.file.Close() }

// Describe adds the metrics of the completed file to its entry for a manifest.
func (w *Writer) Describe(entry *ice.DataFileBuilder) {
	sizes, values, nulls, nans := map[int]int64{}, map[int]int64{}, map[int]int64{}, map[int]int64{}
	lower, upper := map[int][]byte{}, map[int][]byte{}
	var offsets []int64
	for _, group := range w.file.Metadata().RowGroups {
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
