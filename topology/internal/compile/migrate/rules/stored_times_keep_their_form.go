package rules

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
)

// A source that declares a field as a time gives it one fixed text. If the declaration changes from
// three digits to six, the stored 08:00:00.000Z and the new 08:00:00.000000Z are the same instant,
// but different keys.
//
// ../../doc.go defines "backfill".

// StoredTimesKeepTheirForm refuses state that would compare the stored texts of a time with texts
// of another form. A backfill cannot repair that, because the stored rows have the old texts too.
func (OnStep) StoredTimesKeepTheirForm(p diff.Pair, _ *decision.Transition) string {
	if field := diff.ChangedTimeForm(p.Before, p.Now, p.Was, p.Is); field != "" {
		return fmt.Sprintf(
			"%s was read as %s and is now read as %s, so its stored times may have another form than new ones; "+
				"to keep the state, leave the declaration as it was and use toMillis()",
			field, cmp.Or(p.Before.Times[field], "text"), cmp.Or(p.Now.Times[field], "text"))
	}
	return ""
}
