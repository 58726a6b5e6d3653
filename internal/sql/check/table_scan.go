package check

// scanOf returns the rows of a filesystem or a jdbc table with a PRIMARY KEY as a stream, because they
// never change. Only FOR SYSTEM_TIME AS OF needs the key. Any other r, also nil, is returned as it is.
func scanOf(c *checker, r *Relation) *Relation {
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

	warnings := c.Warnings // CREATE TABLE has given those about the columns
	c.readColumns(r.scan)
	if t.definition.Watermark != nil {
		c.watermark(r.scan, t.definition)
	}
	c.Warnings = warnings
	return r.scan
}
