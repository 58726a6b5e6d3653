package catalog

import "github.com/weirstream/weir/sql/relation"

// ScanOf returns a filesystem or jdbc table with a PRIMARY KEY as an append-only stream. Any other
// r, also nil, is returned as it is.
//
// A PRIMARY KEY normally marks a table as updating, but the rows that a job reads from these
// connectors never change. So ScanOf declares the table again without its key, and keeps the result
// in r.Scan for all later readers. Only a lookup with FOR SYSTEM_TIME AS OF needs the key, and it
// does not call ScanOf.
func (d *Tables) ScanOf(r *relation.Relation) *relation.Relation {
	if r == nil || r.Table == nil || !r.Table.IsFilled() || !r.Updating {
		return r
	}
	if r.Scan != nil {
		return r.Scan
	}

	t := *r.Table
	t.KeyIndexes, t.Fields, t.StoredMetadata = nil, nil, nil
	t.KeyType = ""
	r.Scan = &relation.Relation{Name: r.Name, Pos: r.Pos, Table: &t}
	for _, column := range r.Columns {
		r.Scan.Columns = append(r.Scan.Columns, relation.Column{Name: column.Name})
	}

	// Checking the columns again would repeat the warnings of CREATE TABLE, so discard the new ones.
	warnings := d.Warnings
	d.readColumns(r.Scan)
	if t.Definition.Watermark != nil {
		d.watermark(r.Scan, t.Definition)
	}
	d.Warnings = warnings
	return r.Scan
}
