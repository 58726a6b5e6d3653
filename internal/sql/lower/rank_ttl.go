package lower

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/check"
	"github.com/weirstream/weir/internal/sql/connector"
)

// expireRanks sets Expires for each top-N of a stream to which its TTL can apply. It cannot if a
// later step must take rows back, because the table that stores those would outlive the TTL.
func expireRanks(outputs []*check.Output) {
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
		if k := r.Rank; k != nil && k.Kind == check.Top && r.Updating && !k.Input.Updating {
			r.Expires = k.TTL != "" && k.TTL != connector.Forever && len(k.Key.Args) > 0 &&
				!slices.Contains(retracted, r)
		}
	}
}

// readsOnlyKey reports whether e has the same value for all rows with one key, as rn > 3 has.
func readsOnlyKey(e *check.Expr) bool {
	if e.Op == check.Part {
		return e.Name == "KEY"
	}
	return e.Op != check.Field && !slices.ContainsFunc(e.Args, func(arg *check.Expr) bool { return !readsOnlyKey(arg) })
}
