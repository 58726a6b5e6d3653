package lower

import "github.com/weirstream/weir/sql/relation"

// tableCall writes the call of a function whose arguments are tables.
func (l *lowering) tableCall(r *relation.Relation) stream {
	switch {
	case r.Call.Delay != nil:
		return l.delay(r)
	case listsChanges(r):
		return l.toChangelog(r)
	case r.Call.FromChangelog != nil:
		return l.fromChangelog(r)
	}
	return l.process(r)
}
