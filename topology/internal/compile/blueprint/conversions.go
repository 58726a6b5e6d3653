package blueprint

import (
	"github.com/weirstream/weir/internal/formats/schema/dbcolumn"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// Debezium has several encodings for one column type: a decimal may be base64 or plain text. A
// source converts such columns before its table stores them. If an edit names another encoding, the
// stored rows keep their old values. The blueprint notes the conversions, so that the rule
// StoredColumnsKeepTheirDecoding can warn of that, or refuse it.

// conversions tells how the rows of the sources' tables were decoded, by step and column.
type conversions map[string]map[string]dbcolumn.Conversion

// conversionsIn collects the conversions of the sources that are tables. It returns nil if there
// are none.
func conversionsIn(g *dag.Graph) (all conversions) {
	for _, s := range g.Sources {
		if columns := s.Decoding.Conversions(); s.Rows != nil && len(columns) > 0 {
			if all == nil {
				all = conversions{}
			}
			all[s.Name+stepname.Rows] = columns
		}
	}
	return all
}

// ConversionsOf returns the conversion of each column of a step's stored rows. Plan version 1 has none.
func (b *Blueprint) ConversionsOf(step string) map[string]dbcolumn.Conversion {
	return b.conversions[step]
}
