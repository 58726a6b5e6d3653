package lower

import (
	"github.com/weirstream/weir/sql/connector"
	"github.com/weirstream/weir/sql/tabledef"
)

// listRequestParts lets the rows for an API give those parts of a request for which t has columns.
func listRequestParts(sink section, t *tabledef.Table) {
	var parts []string
	for _, c := range t.Columns {
		if part := t.RequestPart(c); part != "" {
			parts = append(parts, part)
		}
	}
	if parts != nil {
		sink.sub("deliver").sub(connector.APISection).setList("from_row", parts...)
	}
}
