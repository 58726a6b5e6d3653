package edit

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
)

// EachRow visits the rows of the head that are not deleted, arranged as in l. A row is valid during
// the call.
func EachRow(ctx context.Context, t *table.Table, l *datafile.Layout, visit func(parquet.Row) error) error {
	c, err := t.Contents(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(c.Data, c.HasEqualityDeletes) {
		return errors.New("the table has equality deletes, which Weir cannot read; compact it with another engine")
	}

	e := &Edit{table: t}
	for _, data := range c.Data {
		deleted, err := e.deleted(ctx, c, data)
		if err != nil {
			return err
		}
		needed, err := e.identityColumns(data)
		if err != nil {
			return err
		}
		err = e.readParquet(ctx, data, func(content io.ReaderAt) error {
			return l.Read(content, data.Size, needed, func(position int64, row parquet.Row) error {
				if deleted.Contains(uint32(position)) {
					return nil
				}
				return visit(row)
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}
