package views

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/written"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/verb"
)

// This file defines and validates the "view:" section of a sink, which SinkNode.Served holds:
//
//	out: {from: total, topic: totals, view: {key: shop, indexes: ["city, n"], aliases: [sales]}}
//
// Clients can then read the topic as out or as sales, and find rows by shop, or by city and n.

// maxIndexes limits the indexes of a view, and maxColumns the columns of an index or of view.key.
const maxIndexes, maxColumns = 16, 16

// Property defines the keys that the "view:" section allows, with their documentation.
func Property() verb.Property {
	return verb.Property{
		Name: "view", Form: verb.Section,
		Doc: "Declares that the last record of each key is a row, and loads those rows for HTTP reads at the start. " +
			"weir topics create then makes a compacted topic, and a repair corrects its rows. " +
			"The section may be empty. Without it, the sink of a table is loaded at its first read.",
		Keys: []verb.Property{
			{
				Name: "key", Form: verb.Strings,
				Doc: "Column name for each part of the key. The default is the field that the part comes from, or else key. " +
					"Such a column replaces a field of the same name. " +
					"A key is a string unless it has a type, as a field has that its source lists in fields.",
			},
			{
				Name: "indexes", Form: verb.Strings,
				Doc: `Up to 16 indexes of up to 16 columns each, as in ["customer, placed", status].`,
			},
			{Name: "aliases", Form: verb.Strings, Doc: "Names of the view besides that of the sink."},
			{
				Name: "retention",
				Doc: "How long the view keeps a row after the time in its key, such as 30d. The default is forever. " +
					"The job writes no tombstones for older rows.",
			},
		},
	}
}

func texts(list verb.Arg) (texts []string) {
	for _, item := range list.Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// indexesOf returns the columns of each index. The text "city, n" is one index with two columns.
func indexesOf(k *dag.SinkNode) (indexes [][]string) {
	for _, text := range texts(k.Served.Get("indexes")) {
		var columns []string
		for name := range strings.SplitSeq(text, ",") {
			columns = append(columns, strings.TrimSpace(name))
		}
		indexes = append(indexes, columns)
	}
	return indexes
}

// Check validates the "view:" section of each sink. g must have passed all other checks.
func Check(g *dag.Graph) []written.Fault {
	c := checker{graph: g, taken: map[string]bool{}}
	for i := range g.Sinks {
		c.taken[nameOf(g, &g.Sinks[i])] = true
	}
	for i := range g.Sinks {
		if k := &g.Sinks[i]; k.Served.Given() {
			c.section("sinks."+k.Name+".view", k)
		}
	}
	return c.faults
}

// checker collects the errors of the "view:" sections of all sinks.
type checker struct {
	graph *dag.Graph
	// taken has the names of the sinks, and the aliases so far.
	taken  map[string]bool
	faults []written.Fault
}

func (c *checker) errorf(path, format string, values ...any) {
	c.faults = append(c.faults, written.Fault{Path: path, Message: fmt.Sprintf(format, values...)})
}

// section validates the "view:" section of the sink k, at path in the file. If k writes a SQL table,
// the table declares the key, so view.key needs no check.
func (c *checker) section(path string, k *dag.SinkNode) {
	if reason := obstacle(c.graph, k); reason != "" {
		c.errorf(path, "%s", reason)
		return
	}
	for _, alias := range texts(k.Served.Get("aliases")) {
		if alias == "" || c.taken[alias] {
			c.errorf(path+".aliases", "the name %q is empty or taken, expected another", alias)
		}
		c.taken[alias] = true
	}
	if c.graph.Names.TableOf(k.Name) == nil {
		c.key(path+".key", k)
	}
	c.indexes(path+".indexes", k)
	c.retention(path+".retention", k)
}

// key validates view.key. If it has several names, their number must equal the number of parts in
// the sink's key, as far as that is known. A single name is always allowed, because it can stand for
// the whole key.
func (c *checker) key(path string, k *dag.SinkNode) {
	names := texts(k.Served.Get("key"))
	c.columnList(path, names)
	if parts := inferKey(c.graph, k).members; len(names) > 1 && parts != nil && len(parts) != len(names) {
		c.errorf(path, "has %d names, and the key has %d parts; name each part", len(names), len(parts))
	}
}

// indexes validates view.indexes. In an Open view, rows may have undeclared fields, so any name is
// allowed.
func (c *checker) indexes(path string, k *dag.SinkNode) {
	indexes := indexesOf(k)
	if len(indexes) > maxIndexes {
		c.errorf(path, "the view has %d indexes, expected at most %d", len(indexes), maxIndexes)
		return
	}

	l := layoutOf(c.graph, k)
	known := viewdef.NamesOf(l.Columns)
	for i, columns := range indexes {
		at := fmt.Sprintf("%s[%d]", path, i)
		c.columnList(at, columns)
		for _, name := range columns {
			if !l.Open && name != "" && !slices.Contains(known, name) {
				c.errorf(at, "the view has no column %q%s", name, args.OneOf(name, known))
			}
		}
	}
}

// columnList reports a list of columns that is too long, or has an empty or a repeated name.
func (c *checker) columnList(path string, names []string) {
	switch distinct := slices.Compact(slices.Sorted(slices.Values(names))); {
	case len(names) > maxColumns:
		c.errorf(path, "has %d columns, expected at most %d", len(names), maxColumns)
	case len(distinct) < len(names), slices.Contains(names, ""):
		c.errorf(path, "has an empty or a repeated name, expected each column once")
	}
}
