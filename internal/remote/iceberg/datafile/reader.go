package datafile

import (
	"errors"
	"fmt"
	"io"
	"math/bits"

	"github.com/parquet-go/parquet-go"
)

// readBytes is shared by the read buffers of all columns, each within minRead and maxRead.
const readBytes, minRead, maxRead = 8 << 20, 4 << 10, 2 << 20

// Read calls each with the rows of a file from any writer, in order, arranged as in l. A row is
// valid during the call. A column that the file lacks has its initial default or is null, unless its
// ID is in needed. The error is ErrForeign if the file has a form that could be misread.
func (l *Layout) Read(
	from io.ReaderAt, size int64, needed []int, each func(position int64, row parquet.Row) error,
) error {
	// The library keeps a pool for each size of buffer, so the size is a power of two.
	share := min(max(min(size, readBytes)/int64(len(l.Leaves)), minRead), maxRead)
	file, err := parquet.OpenFile(from, size, parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true),
		parquet.ReadBufferSize(1<<(bits.Len64(uint64(share))-1)))
	if err != nil {
		return err
	}
	projections, err := l.project(file.Root(), needed)
	if err != nil {
		return err
	}

	var position int64
	for _, group := range file.RowGroups() {
		err := readGroup(group, projections, func(row parquet.Row) error {
			position++
			return each(position-1, row)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func readGroup(group parquet.RowGroup, projections []projection, each func(parquet.Row) error) (err error) {
	columns := make([]columnReader, len(projections))
	for i, p := range projections {
		columns[i].projection = p
		if p.source >= 0 {
			columns[i].pages = group.ColumnChunks()[p.source].Pages()
			columns[i].buffer = make([]parquet.Value, min(256, group.NumRows()+1))
		}
	}
	defer func() {
		for _, c := range columns {
			if c.pages != nil {
				_ = c.pages.Close() // only releases buffers
			}
		}
	}()

	var row parquet.Row
	for range group.NumRows() {
		row = row[:0]
		for i := range columns {
			if row, err = columns[i].appendRow(row, i); err != nil {
				return err
			}
		}
		if err := each(row); err != nil {
			return err
		}
	}
	return nil
}

// columnReader reads one column of a row group. It leaves its pages to the garbage collector,
// because the values of a row may still refer to the previous one.
type columnReader struct {
	projection
	pages  parquet.Pages
	page   parquet.ValueReader
	buffer []parquet.Value
	unread []parquet.Value
}

// appendRow appends the values of the next row, for the column with the given index.
func (c *columnReader) appendRow(row parquet.Row, column int) (parquet.Row, error) {
	if c.pages == nil {
		return append(row, c.constant.Level(0, c.constant.DefinitionLevel(), column)), nil
	}
	for isFirst := true; ; isFirst = false {
		switch err := c.fill(); {
		case errors.Is(err, io.EOF) && isFirst:
			return row, errors.New("a column has fewer rows than its row group")
		case errors.Is(err, io.EOF):
			return row, nil
		case err != nil:
			return row, err
		}
		v := c.unread[0]
		if !isFirst && v.RepetitionLevel() == 0 {
			return row, nil
		}
		c.unread = c.unread[1:]
		if v.RepetitionLevel() > c.depth {
			continue
		}
		if v.DefinitionLevel() >= len(c.definitions) || c.definitions[v.DefinitionLevel()] < 0 {
			return row, fmt.Errorf("%w: a required column has a null", ErrForeign)
		}
		converted := v
		if c.convert != nil && !v.IsNull() {
			converted = c.convert(v)
		}
		row = append(row, converted.Level(v.RepetitionLevel(), c.definitions[v.DefinitionLevel()], column))
	}
}

// fill makes c.unread not empty, or fails.
func (c *columnReader) fill() error {
	for len(c.unread) == 0 {
		if c.page == nil {
			page, err := c.pages.ReadPage()
			if err != nil {
				return err
			}
			c.page = page.Values()
		}
		n, err := c.page.ReadValues(c.buffer)
		if errors.Is(err, io.EOF) {
			c.page = nil
		} else if err != nil {
			return err
		}
		c.unread = c.buffer[:n]
	}
	return nil
}
