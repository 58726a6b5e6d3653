package check

// scanOf returns the rows of a filesystem or a jdbc table with a PRIMARY KEY as a stream, because they
// never change. Only FOR SYSTEM_TIME AS OF needs the key. Any other r, also nil, is returned as it is.
func (d *discovery) scanOf(r *Relation) *Relation {
	if r == nil || r.Table == nil || !r.Table.IsFilled() || !r.Updating {
		return r
	}
	if r.scan != nil {
		return r.scan
	}

	t := *r.Table
	t.key, t.Fields, t.StoredMetadata = nil, nil, nil
	t.KeyType = ""
	r.scan = &Relation{Name: r.Name, Pos: r.Pos, Table: &t}
	for _, column := range r.Columns {
		r.scan.Columns = append(r.scan.Columns, Column{Name: column.Name})
	}

	warnings := d.Warnings // CREATE TABLE has given those about the columns
	d.readColumns(r.scan)
	if t.definition.Watermark != nil {
		d.watermark(r.scan, t.definition)
	}
	d.Warnings = warnings
	return r.scan
}
