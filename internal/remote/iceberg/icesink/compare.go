package icesink

import (
	"context"
	"errors"
	"slices"

	ice "github.com/apache/iceberg-go"
	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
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
	// Only the job's columns are read, because other programs' files may have types that Weir does not know.
	var own []ice.NestedField
	all := t.Schema.Fields()
	for _, f := range s.Target.Fields {
		own = append(own, all[columns.Find(all, f.Name)])
	}
	slices.SortFunc(own, func(a, b ice.NestedField) int { return columns.Find(all, a.Name) - columns.Find(all, b.Name) })
	layout, err := datafile.NewLayout(own)
	if err != nil {
		return err
	}
	names := s.namesOfOwnLeaves(layout)

	var text []byte
	err = edit.EachRow(ctx, t, layout, func(row parquet.Row) error {
		text = parquetfile.AppendText(text[:0], names, row)
		return c.AddUndatedRow(text)
	})
	if err != nil {
		return err
	}

	if layout, err = datafile.NewLayout(all); err != nil {
		return err
	}
	shredder, names := shred.New(layout, s.Target, func([]byte) {}), s.namesOfOwnLeaves(layout)
	return c.EachBefore(ctx, t.Offsets.Next, func(r *record.Record) error {
		if _, refusal := shredder.Row(r.Value); refusal != nil { // the record is among the rejects
			return nil //nolint:nilerr // it has no row
		}
		text = parquetfile.AppendText(text[:0], names, shredder.Values())
		return c.Expect(r.Offset >= c.Since(r.Partition), text, r.Value)
	})
}

// namesOfOwnLeaves returns the path of each leaf that the job writes, and "" for the others.
func (s *Sink) namesOfOwnLeaves(layout *datafile.Layout) []string {
	names := make([]string, len(layout.Leaves))
	var visit func(*datafile.Node, *schema.Type)
	visit = func(n *datafile.Node, written *schema.Type) {
		switch t := n.Type.(type) {
		case *ice.StructType:
			for _, f := range written.Fields {
				visit(n.Children[columns.Find(t.FieldList, f.Name)], f.Type)
			}
		case *ice.ListType, *ice.MapType:
			// The first leaf is the key of a map.
			if len(n.Children) > 1 {
				names[n.First] = layout.Leaves[n.First].Path
			}
			visit(n.Children[len(n.Children)-1], written.Element)
		default:
			names[n.First] = layout.Leaves[n.First].Path
		}
	}
	visit(layout.Root, &schema.Type{Kind: schema.Record, Fields: s.Target.Fields})
	return names
}
