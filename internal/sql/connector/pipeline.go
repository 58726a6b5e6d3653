package connector

import (
	"cmp"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// Pipeline is the connector of a table that stands for a stream of the pipeline file around the script.
const Pipeline = "pipeline"

func parsePipeline(def *syntax.CreateTable, o *options) Table {
	given, _ := o.read("stream")
	o.refuseRest()

	return Table{Stream: cmp.Or(given.Value, def.Name.Text), Upsert: def.PrimaryKey != nil, ISOKey: true, ISOValue: true}
}
