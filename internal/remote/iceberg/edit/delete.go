package edit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/deletes"
	"github.com/weirstream/weir/internal/remote/iceberg/keyindex"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
)

// DeleteKeys deletes the rows of the head that have one of the sorted keys. Each data file keeps at
// most one delete file of its own. A row that an equality delete has removed may be deleted once
// more, and such a delete never concerns the rows of a later commit.
func (e *Edit) DeleteKeys(ctx context.Context, c *table.Contents, keys []keyindex.Hash) error {
	for _, data := range c.Data {
		if err := e.index(ctx, data); err != nil {
			return err
		}
		var found deletes.Positions
		if err := e.Index.Find(data.Location, keys, found.Add); err != nil {
			return err
		}
		if found.IsEmpty() {
			continue
		}
		if err := e.deletePositions(ctx, c, data, &found); err != nil {
			return err
		}
	}
	return nil
}

// index covers a restart, a move to another instance, an adopted table and another program's
// compaction.
func (e *Edit) index(ctx context.Context, data *table.File) error {
	if e.Index.Has(data.Location) {
		return ctx.Err()
	}
	err := e.readParquet(ctx, data, func(content io.ReaderAt) error {
		return e.Index.Add(data.Location, content, data.Size)
	})
	if errors.Is(err, datafile.ErrForeign) {
		return fmt.Errorf("%w; rewrite the table's files as Parquet with another engine", err)
	}
	return err
}

func (e *Edit) readParquet(ctx context.Context, f *table.File, read func(io.ReaderAt) error) error {
	if !strings.EqualFold(string(f.Format), string(ice.ParquetFile)) {
		return fmt.Errorf("%s: %w: %s", f.Location, datafile.ErrForeign, f.Format)
	}
	return e.table.Storage.ReadAt(ctx, f.Location, f.Size, read)
}

// deleted returns the positions of data that are deleted in the head.
func (e *Edit) deleted(ctx context.Context, c *table.Contents, data *table.File) (_ *deletes.Positions, err error) {
	positions := &deletes.Positions{}
	for _, f := range c.Deletes(data) {
		if f.Format == ice.PuffinFile {
			err = e.table.Storage.ReadAt(ctx, f.Location, f.Size, func(content io.ReaderAt) error {
				return deletes.ReadVector(content, f.Offset, f.VectorSize, positions)
			})
		} else {
			err = e.readParquet(ctx, f, func(content io.ReaderAt) error {
				return deletes.ReadParquet(content, f.Size, data.Location, positions)
			})
		}
		if err != nil {
			return nil, err
		}
	}
	return positions, nil
}

func (e *Edit) deletePositions(
	ctx context.Context, c *table.Contents, data *table.File, more *deletes.Positions,
) error {
	all, err := e.deleted(ctx, c, data)
	if err != nil {
		return err
	}
	before := all.GetCardinality()
	all.Or(more)
	if all.GetCardinality() == before {
		return nil
	}

	e.Remove(c.OwnDeletes(data)...)
	switch {
	case int64(all.GetCardinality()) == data.Rows:
		e.Remove(data)
		return nil
	case strings.EqualFold(e.table.Properties["write.merge.mode"], "copy-on-write"):
		return e.replaceByCopy(ctx, c, data, all)
	case e.table.Version >= 3:
		return e.addVector(ctx, data, all)
	case e.positions == nil:
		e.positions = deletes.Layout()
	}
	rows := packing(func(add func(parquet.Row) error) error { return deletes.Rows(data.Location, all, add) })
	return e.addParquet(ctx, e.positions, data.Partition, data.Location, rows)
}

// replaceByCopy replaces data by a file without the deleted rows.
func (e *Edit) replaceByCopy(ctx context.Context, c *table.Contents, data *table.File, all *deletes.Positions) error {
	const fix = "set the table's property write.merge.mode to merge-on-read"
	if c.HasEqualityDeletes(data) {
		return fmt.Errorf("%s may have equality deletes, which Weir does not read; "+
			"rewrite all data files of its partition with another engine, or %s", data.Location, fix)
	}
	e.Remove(data)
	err := e.addCopy(ctx, data.Partition, func(add func(parquet.Row) error) error {
		return e.copyRows(ctx, data, all, add)
	})
	if errors.Is(err, datafile.ErrForeign) {
		return fmt.Errorf("%w; %s", err, fix)
	}
	return err
}

func (e *Edit) addVector(ctx context.Context, data *table.File, positions *deletes.Positions) error {
	content, vectorSize, err := deletes.Puffin(data.Location, positions)
	if err != nil {
		return err
	}
	location, count := e.table.NewDataLocation(".puffin"), int64(positions.GetCardinality())
	entry, err := e.newEntry(location, ice.PuffinFile, data.Partition, data.Location, count, int64(len(content)))
	if err != nil {
		return err
	}
	entry.ContentOffset(deletes.VectorOffset).ContentSizeInBytes(vectorSize)
	e.change.Added = append(e.change.Added, entry.Build())
	e.Put(ctx, location, content)
	return nil
}
