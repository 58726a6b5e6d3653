package rules

import (
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// The shortcut own_key lets a top before a join store nothing, because the primary key of its
// source keeps the rows apart. If an edit removes that primary_key, two rows may share a key, and
// the top needs the rows that it has never stored.
//
// ../../doc.go defines "top", "backfill" and "shortcut".

// BypassedOperatorStaysBypassed refuses an operator that has stored nothing (Bypassed), if the new
// plan neither takes nor offers that shortcut. A backfill can then compute it from the table of its
// source.
func (OnStep) BypassedOperatorStaysBypassed(p diff.Pair, _ *decision.Transition) string {
	if p.Was.Bypassed && !p.Is.Bypassed && !inspect.OfferedShortcuts(p.Now).Bypass(p.Is.Name) {
		return "it now needs a copy of its table, which it did not store while its key included the table's primary key"
	}
	return ""
}
