package parquetfile

import (
	"bytes"

	"github.com/parquet-go/parquet-go"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// CutTimes makes each timestamp column take a time with more digits than it keeps. It must precede
// any other use of s.
func (s *Schema) CutTimes() { s.root.cutTimes() }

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
