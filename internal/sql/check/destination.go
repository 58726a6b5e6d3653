package check

// destinationColumns resolves the names in the Destination of a table, which has its Fields.
func (d *discovery) destinationColumns(t *Table) {
	var names []string
	for _, f := range t.Fields {
		names = append(names, f.Name.Text)
	}
	for n, name := range t.Destination.Columns {
		if i := d.find("column", name, names); i >= 0 {
			t.Destination.Columns[n].Text = names[i]
		}
	}
}

// updatesNeed returns what t lacks to take changing rows.
func updatesNeed(t *Table) string {
	if t.Stream != "" {
		return "a PRIMARY KEY"
	}
	if t.Destination != nil {
		return "'connector' = 'jdbc' and a PRIMARY KEY"
	}
	return "'connector' = 'upsert-kafka' and a PRIMARY KEY"
}
