package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/connector"
)

// applyTTL sets Expires for each group and top-N of a stream to which its TTL can apply. It cannot if
// a later step must take rows back, because the table that stores those would outlive the TTL.
func applyTTL(outputs []*check.Output) {
	var all, retracted []*check.Relation
	for _, out := range outputs {
		all = upstream(all, out.Relation)
	}
	for _, r := range all {
		if q := r.Query; q != nil && q.Group == nil && (q.Where == nil || readsOnlyKey(q.Where)) {
			continue
		}
		for _, in := range r.Inputs() {
			retracted = upstream(retracted, in)
		}
	}
	for _, r := range all {
		if ttl := optionalTTL(r); connector.Expires(ttl) {
			r.Expires = !slices.Contains(retracted, r)
		}
	}
}

// optionalTTL returns the TTL that r has unless a later relation takes its rows back.
func optionalTTL(r *check.Relation) string {
	switch k, q := r.Rank, r.Query; {
	case k != nil && k.Kind == check.Top && r.Updating && !k.Input.Updating && len(k.Key.Args) > 0:
		return k.TTL
	case q != nil && q.Group != nil && q.Having == nil:
		return q.Group.TTL
	}
	return ""
}

// readsOnlyKey reports whether e has the same value for all rows with one key, as rn > 3 has.
func readsOnlyKey(e *check.Expr) bool {
	if e.Op == check.Part {
		return e.Name == "KEY"
	}
	return e.Op != check.Field && !slices.ContainsFunc(e.Args, func(arg *check.Expr) bool { return !readsOnlyKey(arg) })
}
