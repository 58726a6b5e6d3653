package connector

import (
	"cmp"

	"github.com/weirstream/weir/sql/syntax"
)

// Pipeline is the connector for a script that is embedded in a pipeline file. Such a table stands
// for a stream of that file.
const Pipeline = "pipeline"

// parsePipeline reads the options of such a table. The option stream names the stream, and defaults
// to the name of the table.
func parsePipeline(def *syntax.CreateTable, o *options) Table {
	given, _ := o.read("stream")
	o.refuseRest()

	return Table{Stream: cmp.Or(given.Value, def.Name.Text), Upsert: def.PrimaryKey != nil, ISOKey: true, ISOValue: true}
}
