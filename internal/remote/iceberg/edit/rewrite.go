package edit

import (
	"context"
	"fmt"
	"io"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/deletes"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
)

// FileError is a failure to copy the rows of a data file.
type FileError struct {
	Location string
	Cause    error
}

// Error returns the text of the cause, which names the file.
func (e *FileError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *FileError) Unwrap() error { return e.Cause }

// Merge replaces data files of one partition, and their deletes, by one file with their live rows.
// No equality delete may concern them.
func (e *Edit) Merge(ctx context.Context, c *table.Contents, files []*table.File) error {
	return e.addCopy(ctx, files[0].Partition, func(add func(parquet.Row) error) error {
		for _, data := range files {
			deleted, err := e.deleted(ctx, c, data)
			if err == nil {
				err = e.copyRows(ctx, data, deleted, add)
			}
			if err != nil {
				return &FileError{data.Location, err}
			}
			e.Remove(data)
			e.Remove(c.OwnDeletes(data)...)
		}
		return nil
	})
}

// addCopy adds a data file with the results of copyRows.
func (e *Edit) addCopy(ctx context.Context, p *table.Partition, rows func(func(parquet.Row) error) error) (err error) {
	if e.copies == nil {
		columns := e.table.Schema.Fields()
		if e.table.Version >= 3 {
			columns = append(columns,
				ice.NestedField{ID: datafile.RowID, Name: "_row_id", Type: ice.Int64Type{}},
				ice.NestedField{ID: datafile.UpdatedID, Name: "_last_updated_sequence_number", Type: ice.Int64Type{}})
		}
		if e.copies, err = datafile.NewLayout(columns); err != nil {
			return err
		}
	}
	return e.AddData(ctx, e.copies, p, packing(rows))
}

// copyRows calls add with the rows of data that are not deleted, in the table's current schema.
func (e *Edit) copyRows(
	ctx context.Context, data *table.File, deleted *deletes.Positions, add func(parquet.Row) error,
) error {
	needed, err := e.identityColumns(data)
	if err != nil {
		return err
	}

	return e.readParquet(ctx, data, func(content io.ReaderAt) error {
		var count int64
		err := e.copies.Read(content, data.Size, needed, func(position int64, row parquet.Row) error {
			count++
			if deleted.Contains(uint32(position)) {
				return nil
			}
			if e.table.Version >= 3 && data.FirstRowID != nil {
				inherit(&row[len(row)-2], *data.FirstRowID+position)
				inherit(&row[len(row)-1], data.Sequence)
			}
			return add(row)
		})
		if err == nil && count != data.Rows {
			return fmt.Errorf("%w: it has %d rows, but its manifest says %d", datafile.ErrForeign, count, data.Rows)
		}
		return err
	})
}

// inherit stores the lineage that a row has had only through its file.
func inherit(v *parquet.Value, n int64) {
	if v.IsNull() {
		*v = parquet.Int64Value(n).Level(0, 1, v.Column())
	}
}

// identityColumns returns the IDs of the columns that a data file must have. Readers take such a column
// from the partition if the file lacks it, so it would not be null.
func (e *Edit) identityColumns(data *table.File) (needed []int, _ error) {
	spec, err := e.table.Spec(data.Partition.SpecID)
	if err != nil {
		return nil, err
	}
	for _, f := range spec.Fields() {
		if _, isIdentity := f.Transform.(ice.IdentityTransform); isIdentity {
			needed = append(needed, f.SourceID())
		}
	}
	return needed, nil
}
