package relation

import (
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/facts/unique"
	"github.com/weirstream/weir/sql/expr"
)

// The planner must know whether some columns identify the rows of a table, as when they become the
// PRIMARY KEY of a sink. It tracks that through Column.FromKey, which says how a column is read
// from the record's key.

// UniqueKey has the parts of the unique key of a table. Columns with the same FromKey hold the same part.
type UniqueKey []Column

// IsDeterminedBy reports whether the values of reads identify a row: two rows with different keys
// always differ in one of them. Each read is a part of the key, perhaps converted to another type;
// see Column.KeyRead.
func (k UniqueKey) IsDeterminedBy(reads []unique.Read) bool {
	key := unique.List()
	for _, part := range k {
		key.Parts[part.FromKey.Text] = unique.Key{Type: part.FromKey.Type}
	}
	return key.Judge(reads...) == unique.Distinct
}

// IsAmong reports whether columns include every part of k.
func (k UniqueKey) IsAmong(columns []Column) bool {
	var reads []unique.Read
	for _, c := range columns {
		if c.FromKey != nil {
			reads = append(reads, c.KeyRead(types.Type{}))
		}
	}
	return k.IsDeterminedBy(reads)
}

// Index returns the position of the part that c holds, or -1.
func (k UniqueKey) Index(c Column) int { return slices.IndexFunc(k, c.holdsPart) }

// Has reports whether c holds a part of k.
func (k UniqueKey) Has(c Column) bool { return k.Index(c) >= 0 }

// holdsPart reports whether c and part are read from the same place in the key. A column without
// FromKey is not in the key.
func (c Column) holdsPart(part Column) bool {
	return c.FromKey != nil && part.FromKey != nil && expr.SameText(c.FromKey, part.FromKey)
}

// KeyRead describes c, which must have a FromKey, for package unique: as its part of the key,
// converted to the type as. The zero type means no conversion.
func (c Column) KeyRead(as types.Type) unique.Read {
	return unique.Read{Path: []string{c.FromKey.Text}, As: as}
}

// The records of a regular join have the identities of both rows as their key. Facts.Key lists the
// columns that determine such a pair. Their FromKey only tells the parts apart, and is never computed.

// KeyMark returns a FromKey that only identifies the part called name, and must not be computed.
func KeyMark(name string, t types.Type) *expr.Expr {
	return expr.New(expr.Part, "KEY", t, expr.StringLiteral(expr.ShortHash(name)))
}

// HiddenPart returns a part of a key that no column holds.
func HiddenPart(name string) Column {
	return Column{Name: name, FromKey: KeyMark(name, types.Of(types.Row))}
}

func isHiddenPart(part Column) bool { return part.FromKey.Type.Kind == types.Row }
