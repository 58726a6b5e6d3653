package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/topology"
)

// This file shows in weir plan the PostgreSQL and MySQL tables that sinks write.

// plannedTable is the database table of a sink. It is not part of topology.Description, because the
// instances of a cluster must have equal descriptions. If it were, a rolling restart could not
// change the table.
//
// Key has the columns of an upsert, and is empty if the sink appends. Rejects names the table for
// refused records, if there is one.
type plannedTable struct {
	Sink    string   `json:"sink"`
	Topic   string   `json:"topic"`
	Table   string   `json:"table"`
	Key     []string `json:"key,omitempty"`
	Rejects string   `json:"rejects,omitempty"`
	// KeepsRows is true for ON CONFLICT DO NOTHING.
	KeepsRows bool `json:"keeps_rows,omitempty"`
	// Updates is true for ON CONFLICT DO UPDATE, and Statement if the sink has its own statement.
	Updates   bool `json:"updates,omitempty"`
	Statement bool `json:"statement,omitempty"`
	// section is the YAML key under which the sink configures the table: postgres or mysql.
	section string
}

// plannedTables returns the tables of all sinks, sorted by section.
func plannedTables(g *topology.Graph) (list []plannedTable) {
	for _, s := range g.Sinks {
		target := topology.DestinationOf(&s)
		spec := target.Table
		if spec == nil {
			continue
		}
		t := plannedTable{Sink: s.Name, Topic: s.Topic, Table: spec.Table.String(), Key: spec.KeyNames(), section: target.Key}
		t.KeepsRows, t.Updates, t.Statement = spec.KeepsRows, spec.Update != nil, spec.Statement != nil
		if spec.HasRejects() {
			t.Rejects = spec.Rejects.String()
		}
		list = append(list, t)
	}
	slices.SortStableFunc(list, func(a, b plannedTable) int { return strings.Compare(a.section, b.section) })
	return list
}

func (t plannedTable) action() string {
	text := "append to table " + t.Table
	switch {
	case t.KeepsRows:
		text = "insert new rows into table " + t.Table
	case t.Statement:
		text = "run the statement for table " + t.Table
	case t.Updates:
		text = fmt.Sprintf("insert or update in table %s by (%s)", t.Table, strings.Join(t.Key, ", "))
	case len(t.Key) > 0:
		text = fmt.Sprintf("upsert into table %s by (%s)", t.Table, strings.Join(t.Key, ", "))
	}
	if t.Rejects != "" {
		text += ", rejects to " + t.Rejects
	}
	return text
}

func tablesIn(section string, list []plannedTable) []plannedTable {
	return slices.DeleteFunc(slices.Clone(list), func(t plannedTable) bool { return t.section != section })
}

// tablesText lists the tables, with a heading for each kind of database. list must be sorted by
// section.
func tablesText(list []plannedTable) string {
	var b strings.Builder
	for i, t := range list {
		if i == 0 || list[i-1].section != t.section {
			fmt.Fprintf(&b, "\n%s\n", t.section)
		}
		fmt.Fprintf(&b, "  %s: topic %s -> %s\n", t.Sink, t.Topic, t.action())
	}
	return b.String()
}

func tablesMermaid(d topology.Description, list []plannedTable) string {
	var b strings.Builder
	for _, t := range list {
		b.WriteString(d.MermaidDatabase(t.Topic, t.action()))
	}
	return b.String()
}
