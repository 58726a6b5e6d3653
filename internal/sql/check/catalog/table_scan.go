package catalog

import "github.com/weirstream/weir/internal/sql/relation"

// ScanOf returns the rows of a filesystem or a jdbc table with a PRIMARY KEY as a stream, because
// they never change. Only a lookup with FOR SYSTEM_TIME AS OF needs the key, and it does not call
// ScanOf. The stream is a copy of the table without its key, which all readers share. Any other r,
// also nil, is returned as it is.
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

	warnings := d.Warnings // CREATE TABLE has given those about the columns
	d.readColumns(r.Scan)
	if t.Definition.Watermark != nil {
		d.watermark(r.Scan, t.Definition)
	}
	d.Warnings = warnings
	return r.Scan
}
