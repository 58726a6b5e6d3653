package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/relation"
)

// omitInternalKey keeps the key of a join or a partition out of a topic without key columns.
func omitInternalKey(sink section, out *relation.Output) {
	if out.Target.Destination == nil && !out.Relation.Updating && hasInternalKey(out.Relation) {
		sink.setDefault("omit_key", "true")
	}
}

// hasInternalKey reports whether some records of r have neither the key of their input record nor
// that of their group.
func hasInternalKey(r *relation.Relation) bool {
	switch {
	case r.Query != nil && r.Query.Group != nil:
		return false
	case r.Join != nil && r.Join.Kind == relation.Latest && r.Join.Broadcast:
		return hasInternalKey(r.Join.Left.Input)
	case r.Table != nil, r.Union != nil, r.Unnest != nil, r.Query != nil:
		return slices.ContainsFunc(r.Inputs(), hasInternalKey)
	}
	return true
}
