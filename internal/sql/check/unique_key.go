package check

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/internal/sql/types"
)

// UniqueKey has the parts of the unique key of a table. Columns with the same fromKey hold the same part.
type UniqueKey []Column

// isDeterminedBy reports whether no two rows agree in all reads.
func (k UniqueKey) isDeterminedBy(reads []unique.Read) bool {
	key := unique.List()
	for _, part := range k {
		key.Parts[part.fromKey.Text] = unique.Key{Type: part.fromKey.Type}
	}
	return key.Judge(reads...) == unique.Distinct
}

// isAmong reports whether columns include every part of k.
func (k UniqueKey) isAmong(columns []Column) bool {
	var reads []unique.Read
	for _, c := range columns {
		if c.fromKey != nil {
			reads = append(reads, c.keyRead(types.Type{}))
		}
	}
	return k.isDeterminedBy(reads)
}

// index returns the position of the part that c holds, or -1.
func (k UniqueKey) index(c Column) int { return slices.IndexFunc(k, c.holdsPart) }

// has reports whether c holds a part of k.
func (k UniqueKey) has(c Column) bool { return k.index(c) >= 0 }

func (c Column) holdsPart(part Column) bool {
	return c.fromKey != nil && part.fromKey != nil && sameText(c.fromKey, part.fromKey)
}

// keyRead returns c, which must have a fromKey, as a value of another type.
func (c Column) keyRead(as types.Type) unique.Read {
	return unique.Read{Path: []string{c.fromKey.Text}, As: as}
}
