package icesink

import (
	"context"
	"errors"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/remote/destination/readback"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/remote/files/parquetfile"
	"github.com/weirstream/weir/internal/remote/iceberg/columns"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/edit"
	"github.com/weirstream/weir/internal/remote/iceberg/shred"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/record"
)

// weir verify compares the head of a table without a key with the records before its offsets.

var _ sqltable.Comparer = (*Sink)(nil)

// Compare implements sqltable.Comparer. It changes nothing in the table.
func (s *Sink) Compare(
	ctx context.Context, log sqltable.WholeLog, o sqltable.CompareOptions, result *verification.Output,
) error {
	if len(s.Target.Key) > 0 {
		return errors.New("an Iceberg table with a key is not read back; a rebuild corrects it through its topic")
	}
	c, err := readback.Open(ctx, log, o, result)
	if err != nil {
		return err
	}
	defer c.Close()

	var t *table.Table
	err = c.AwaitDelivery(ctx, s.Target.CommitInterval, func(ctx context.Context) (_ []int64, err error) {
		if t, err = s.loadComparable(ctx, o.Topic.TopicID); err != nil {
			return nil, err
		}
		return t.Offsets.Next, nil
	})
	if err != nil {
		return err
	}
	if err := s.addRows(ctx, c, t); err != nil {
		return err
	}

	c.NoteUndatedRows()
	err = c.Finish(ctx)
	if t.HasOtherCursor() {
		result.Doubt("another topic also writes the table", verification.Extra, verification.Repeated)
	}
	return err
}

// loadComparable loads the table, and fails unless its offsets tell which records it should have.
func (s *Sink) loadComparable(ctx context.Context, id record.TopicID) (*table.Table, error) {
	t, err := s.client.Load(ctx)
	if err != nil {
		return nil, err
	}
	switch evolved, err := columns.Evolve(t.Table, s.Target); {
	case err != nil:
		return nil, err
	case evolved != nil:
		return nil, errors.New("the job has not added its columns to the table yet")
	case t.Unknown:
		return nil, errors.New("the table was rolled back to a snapshot that does not tell which records it has")
	case id.Replaces(t.Offsets.TopicID):
		return nil, errors.New("the topic was deleted and created again since the table's last commit")
	}
	return t, nil
}

// addRows adds the rows that the table has, and those that it should have.
func (s *Sink) addRows(ctx context.Context, c *readback.Comparison, t *table.Table) error {
	layout, err := datafile.NewLayout(t.Schema.Fields())
	if err != nil {
		return err
	}
	names := s.namesOfOwnColumns(layout, t)

	var text []byte
	err = edit.EachRow(ctx, t, layout, func(row parquet.Row) error {
		text = parquetfile.AppendText(text[:0], names, row)
		return c.AddUndatedRow(text)
	})
	if err != nil {
		return err
	}

	shredder := shred.New(layout, s.Target)
	return c.EachBefore(ctx, t.Offsets.Next, func(r *record.Record) error {
		row, refusal := shredder.Row(r.Value)
		if refusal != nil { // the record is among the rejects
			return nil //nolint:nilerr // it has no row
		}
		text = parquetfile.AppendText(text[:0], names, row)
		return c.Expect(r.Offset >= c.Since(r.Partition), text, r.Value)
	})
}

// namesOfOwnColumns returns the path of each leaf that the job writes, and "" for the others.
func (s *Sink) namesOfOwnColumns(layout *datafile.Layout, t *table.Table) []string {
	names := make([]string, len(layout.Leaves))
	for _, f := range s.Target.Fields {
		column := layout.Root.Children[columns.Find(t.Schema.Fields(), f.Name)]
		for i := column.First; i < column.End; i++ {
			names[i] = layout.Leaves[i].Path
		}
	}
	return names
}
