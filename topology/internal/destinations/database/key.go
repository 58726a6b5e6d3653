package database

import (
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/internal/destinations/kind"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/verb"
)

// keyPartTypes returns a type for each column in the option key. With several columns, the nth
// takes the nth part of the record's key, and gets a type that fits that part in all inputs of the
// sink. An entry is nil if the type is unknown, or if there is only one column. keyPartTypes
// reports an error if the key of an input has more or fewer parts than there are columns, because
// no record of that input could be written.
func keyPartTypes(c *verb.Compiler, key verb.Arg, sink *kind.Sink) []*schema.Type {
	common := make([]*schema.Type, len(key.Items))
	if len(common) < 2 {
		return common
	}
	for i, in := range sink.Inputs {
		switch parts := in.KeyParts; {
		// Nothing is known about the key of this input, so no type holds for all inputs.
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
