package syntax

// alterTable reads the rest of ALTER TABLE, and returns it as a table that is LIKE its former self.
func (p *parser) alterTable() *CreateTable {
	t := &CreateTable{Name: p.tableName(), Alters: true}
	t.Like = &Like{Table: t.Name, modes: map[string]string{}}

	switch {
	case p.is("SET ("):
		t.Options = p.optionsAfter("SET")
	case p.accept("ADD ("):
		p.tableElements(t)
	case p.accept("ADD"):
		p.tableElement(t)
	case p.is("MODIFY WATERMARK FOR"):
		p.next()
		p.tableElement(t)
		t.Like.modes["WATERMARKS"] = Overwriting
	case p.accept("DROP WATERMARK"):
		t.Like.modes["WATERMARKS"] = Excluding
	default:
		p.unsupported("this form of ALTER TABLE", "edit the CREATE statement, or use DROP and CREATE")
	}
	return t
}
