package database

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// keyPartTypes returns the type of the part that each of several key columns takes, or nil where it
// is unknown. It reports a key with another number of parts, because no record could be written.
func keyPartTypes(c *verb.Compiler, key verb.Arg, sink *kind.Sink) []*schema.Type {
	common := make([]*schema.Type, len(key.Items))
	if len(common) < 2 {
		return common
	}
	for i, in := range sink.Inputs {
		switch parts := in.KeyParts; {
		case parts == nil:
			clear(common)
		case len(parts) != len(common):
			c.Errorf(key, "has %d columns, but the key of %s has %d; set the sink's key to a list with a part for each column",
				len(common), in.From, len(parts))
		case i == 0:
			copy(common, parts)
		default:
			for n := range common {
				common[n] = scalar.Either(common[n], parts[n])
			}
		}
	}
	return common
}
