package blueprint

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/schema/reading"
	"github.com/weirstream/weir/topology/internal/compile/dag"
)

// State holds JSON that the schemas of the sources have made. The blueprint describes those schemas,
// so that the rules in migrate/rules/stored_values_fit_the_schema.go notice an edit of one.

// Reading tells how a source has decoded its records.
type Reading struct {
	// Key and Row are nil for a format without schemas.
	Key *reading.Schema `json:"key,omitempty"`
	Row *reading.Schema `json:"row,omitempty"`
	// Unread has the top-level fields of Row that affect no result. It is set only with Row.IsLatest.
	Unread []string `json:"unread,omitempty"`
}

// readingsIn returns the readings by source, or nil. A stream has one only if its enums could be in
// the keys of some state.
func readingsIn(g *dag.Graph) (all map[string]Reading) {
	hasState := slices.ContainsFunc(g.Operators, func(o dag.OperatorNode) bool { return o.Keyed })
	for i := range g.Sources {
		s := &g.Sources[i]
		if s.Rows == nil && !hasState {
			continue
		}
		var r Reading
		r.Key, r.Row = s.Decoding.Readings()
		if s.Rows == nil {
			r.Key = nil
		}
		if r.Key == nil && (r.Row == nil || s.Rows == nil && !r.Row.HasEnums()) {
			continue
		}

		if r.Row != nil && r.Row.IsLatest {
			r.Unread = slices.DeleteFunc(r.Row.Columns(), s.Demand.Columns.Has)
		}
		if all == nil {
			all = map[string]Reading{}
		}
		all[s.Name] = r
	}
	return all
}

// ChosenSchemas returns the text of the readings, without the latest versions of a registry.
func (b *Blueprint) ChosenSchemas() (text string) {
	for _, source := range slices.Sorted(maps.Keys(b.readings)) {
		for _, s := range []*reading.Schema{b.readings[source].Key, b.readings[source].Row} {
			if s != nil && !s.IsLatest {
				described, _ := json.Marshal(s) // this type always marshals
				text += source + string(described)
			}
		}
	}
	return text
}

// ReadingOf returns how a source of b has decoded its records. It is zero in a plan before version 6.
func (b *Blueprint) ReadingOf(source string) Reading { return b.readings[source] }
