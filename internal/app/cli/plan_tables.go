package cli

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/topology"
)

// plannedTable is the PostgreSQL table of a sink. It is not part of topology.Description, because
// instances compare that, and postgres may change in a rolling restart.
type plannedTable struct {
	Sink    string   `json:"sink"`
	Topic   string   `json:"topic"`
	Table   string   `json:"table"`
	Key     []string `json:"key,omitempty"`
	Rejects string   `json:"rejects,omitempty"`
}

func plannedTables(g *topology.Graph) (list []plannedTable) {
	for _, s := range g.Sinks {
		if s.Postgres == nil {
			continue
		}
		t := plannedTable{Sink: s.Name, Topic: s.Topic, Table: s.Postgres.Table.String()}
		for _, f := range s.Postgres.Key {
			t.Key = append(t.Key, f.Name)
		}
		if rejects := s.Postgres.Rejects; rejects.Table != "" {
			t.Rejects = rejects.String()
		}
		list = append(list, t)
	}
	return list
}

func (t plannedTable) action() string {
	text := "append to table " + t.Table
	if len(t.Key) > 0 {
		text = fmt.Sprintf("upsert into table %s by (%s)", t.Table, strings.Join(t.Key, ", "))
	}
	if t.Rejects != "" {
		text += ", rejects to " + t.Rejects
	}
	return text
}

// tablesText is empty for a pipeline without postgres.
func tablesText(list []plannedTable) string {
	if len(list) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\npostgres\n")
	for _, t := range list {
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
