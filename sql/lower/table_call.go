package lower

import "github.com/weirstream/weir/sql/relation"

// tableCall writes the call of a function whose arguments are tables.
func (l *lowering) tableCall(r *relation.Relation) stream {
	if r.Call.Delay != nil {
		return l.delay(r)
	}
	return l.process(r)
}
