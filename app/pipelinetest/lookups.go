package pipelinetest

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/app/offline"
)

// parseLookups reads the "lookups" section of the test file, which has the rows of each database
// table that the pipeline looks up. A test never reads the real table. So it is a fault, reported
// at line, if the section lacks a table for which the pipeline would connect to a database.
func (p *parser) parseLookups(given entry, line int) {
	lookups := offline.Lookups(&p.pipeline.spec)
	var tables []string
	for _, l := range lookups {
		tables = append(tables, l.Table)
	}

	rows := map[string][]byte{}
	if given.given() {
		for _, e := range p.entries(given.value, given.name) {
			if !slices.Contains(tables, e.name) {
				p.unknown(e, "a table that the pipeline looks up", tables)
			}
			rows[e.name] = p.parseRows(e)
		}
	}

	for _, l := range lookups {
		if lines, ok := rows[l.Table]; ok {
			l.StandIn(lines)
		} else if l.Connects() {
			p.fault(line, "%s reads a database or an API; give the rows of its table, as in lookups: {%s: [{id: 1}]}",
				l.Operator, l.Table)
		}
	}
}

// parseRows returns a list of mappings as JSON lines.
func (p *parser) parseRows(table entry) (lines []byte) {
	for _, n := range p.items(table) {
		if resolve(n).Kind != yaml.MappingNode {
			p.fault(n.Line, "a row of %s must be a mapping from columns to values", quote(table.name))
		}
		lines = append(p.appendJSON(lines, n), '\n')
	}
	return lines
}
