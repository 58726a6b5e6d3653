package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/relation"
)

// omitInternalKey is for an output whose table has no key columns. A join or a PARTITION BY gives
// its records a key for its own purposes, and the sink is told not to write that one to Kafka.
// There are two exceptions. If the rows change, the key identifies them, and must stay. It also
// stays if the topic only passes the rows on to a database or to files (Destination).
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
	// A broadcast lookup leaves each record the key that it came with.
	case r.Join != nil && r.Join.Kind == relation.Latest && r.Join.Broadcast:
		return hasInternalKey(r.Join.Left.Input)
	// These keep the keys of their inputs. A table has no inputs, and so gives false.
	case r.Table != nil, r.Union != nil, r.Unnest != nil, r.Query != nil:
		return slices.ContainsFunc(r.Inputs(), hasInternalKey)
	}
	return true
}
