package parquetfile

import (
	"bytes"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// CutTimes makes each timestamp column drop the digits of a second that it cannot keep, instead of
// refusing the value. It must precede any other use of s.
func (s *Schema) CutTimes() { s.root.cutTimes() }

// cutTimes wraps the parser of each timestamp column at or below n. A value that does not fit is
// parsed again without its excess digits. It is copied first, because logical.CutTimes works in
// place.
func (n *node) cutTimes() {
	for _, child := range n.children {
		child.cutTimes()
	}
	if n.kind != schema.Timestamp && n.kind != schema.LocalTimestamp {
		return
	}

	exact, t := n.leaf.parse, &schema.Type{Kind: n.kind, Scale: n.scale}
	n.leaf.parse = func(v []byte) (parquet.Value, bool) {
		if value, ok := exact(v); ok {
			return value, true
		}
		v = bytes.Clone(v)
		logical.CutTimes(v, t)
		return exact(v)
	}
}
