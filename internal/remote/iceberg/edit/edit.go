// Package edit writes the data and delete files of one commit: new rows, deletes for changed keys,
// and copies of the live rows of older files.
package edit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/keyindex"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
)

// maxUploads is the number of files that are uploaded while the next one is encoded.
const maxUploads = 8

// Workspace is what the edits of one sink share.
type Workspace struct {
	// Dir is a local directory for temporary files.
	Dir string
	// Index is nil unless the sink has a key. It gets each data file that an edit writes.
	Index *keyindex.Index
}

// TempFile returns a file without a name, so that not even a killed process leaves it behind.
func (w *Workspace) TempFile() (*os.File, error) {
	f, err := os.CreateTemp(w.Dir, "iceberg")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Edit collects the files of a change. It belongs to one goroutine.
type Edit struct {
	*Workspace
	table   *table.Table
	change  table.Change
	uploads *errgroup.Group
	// writers has the writer of each layout, whose buffers serve one file after another.
	writers map[*datafile.Layout]*datafile.Writer
	// copies and positions are the layouts of rewritten files and of delete files, once they are
	// needed.
	copies, positions *datafile.Layout
}

// Run calls f with an Edit for the next commit of t, and returns its change once all files are
// durable.
func (w *Workspace) Run(
	ctx context.Context, t *table.Table, f func(context.Context, *Edit) error,
) (table.Change, error) {
	e := &Edit{Workspace: w, table: t, writers: map[*datafile.Layout]*datafile.Writer{}}
	e.uploads, ctx = errgroup.WithContext(ctx)
	e.uploads.SetLimit(maxUploads)
	err := f(ctx, e)
	if failed := e.uploads.Wait(); failed != nil { // that has cancelled f
		err = failed
	}
	return e.change, err
}

// Rows calls add with some packed rows, in order.
type Rows func(add func(packed []byte) error) error

// packing returns the Rows for a source of rows that are not packed.
func packing(rows func(add func(parquet.Row) error) error) Rows {
	return func(add func([]byte) error) error {
		var packed []byte
		return rows(func(row parquet.Row) error {
			packed = parquetfile.Pack(packed[:0], row)
			return add(packed)
		})
	}
}

// AddData adds a data file to a partition, unless there are no rows.
func (e *Edit) AddData(ctx context.Context, layout *datafile.Layout, p *table.Partition, rows Rows) error {
	return e.addParquet(ctx, layout, p, "", rows)
}

// addParquet adds a delete file for the data file at target, or a data file if target is empty.
func (e *Edit) addParquet(
	ctx context.Context, layout *datafile.Layout, p *table.Partition, target string, rows Rows,
) error {
	f, err := e.TempFile()
	if err != nil {
		return err
	}
	file, err := e.encode(ctx, f, layout, p, target, rows)
	if err != nil || file == nil {
		return errors.Join(err, f.Close())
	}

	e.change.Added = append(e.change.Added, file)
	e.uploads.Go(func() error {
		defer f.Close()
		return e.table.Storage.Put(ctx, file.FilePath(), f, file.FileSizeBytes())
	})
	return nil
}

// encode writes rows to f, and returns their entry. It returns nil if there are none.
func (e *Edit) encode(
	ctx context.Context, f *os.File, layout *datafile.Layout, p *table.Partition, target string, rows Rows,
) (ice.DataFile, error) {
	if e.writers[layout] == nil {
		e.writers[layout] = layout.NewWriter(e.table.Properties)
	}
	w, added := e.writers[layout], 0
	w.Begin(f)
	err := rows(func(row []byte) error {
		const checkEvery = 4096
		added++
		if added%checkEvery == 1 && ctx.Err() != nil {
			return ctx.Err()
		}
		return w.Add(row)
	})
	if err != nil || added == 0 {
		return nil, err
	}
	count, err := w.End()
	if err != nil {
		return nil, err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil, err
	}

	location := e.table.NewDataLocation(table.ParquetSuffix)
	entry, err := e.newEntry(location, ice.ParquetFile, p, target, count, size)
	if err != nil {
		return nil, err
	}
	w.Describe(entry)
	if target == "" && e.Index != nil {
		err = e.Index.Add(location, f, size)
	}
	return entry.Build(), err
}

func (e *Edit) newEntry(
	location string, format ice.FileFormat, p *table.Partition, target string, rows, size int64,
) (*ice.DataFileBuilder, error) {
	spec, err := e.table.Spec(p.SpecID)
	if err != nil {
		return nil, err
	}
	content := ice.EntryContentData
	if target != "" {
		content = ice.EntryContentPosDeletes
	}
	entry, err := ice.NewDataFileBuilder(spec.PartitionSpec, content, location, format, p.Values, nil, nil, rows, size)
	if err == nil && target != "" {
		entry.ReferencedDataFile(target)
	}
	return entry, err
}

// Put stores a small file.
func (e *Edit) Put(ctx context.Context, location string, content []byte) {
	e.uploads.Go(func() error {
		return e.table.Storage.Put(ctx, location, bytes.NewReader(content), int64(len(content)))
	})
}

// Remove takes files out of the table.
func (e *Edit) Remove(files ...*table.File) { e.change.Removed = append(e.change.Removed, files...) }
