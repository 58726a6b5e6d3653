package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
)

// omitInternalKey keeps the key of a join, a group or a partition out of a topic without key columns.
func omitInternalKey(sink section, out *check.Output) {
	if out.Target.Destination == nil && hasInternalKey(out.Relation) {
		sink.setDefault("omit_key", "true")
	}
}

// hasInternalKey reports whether some records of r no longer have the keys of their input records.
func hasInternalKey(r *check.Relation) bool {
	switch {
	case r.Join != nil && r.Join.Kind == check.Latest && r.Join.Broadcast:
		return hasInternalKey(r.Join.Left.Input)
	case r.Table != nil, r.Union != nil, r.Unnest != nil, r.Query != nil && r.Query.Group == nil:
		return slices.ContainsFunc(r.Inputs(), hasInternalKey)
	}
	return true
}
