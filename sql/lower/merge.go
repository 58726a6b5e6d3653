package lower

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/sql/relation"
)

// merge writes a UNION ALL of which at least one branch has changing rows. The verb merge adds a
// tag to each key, so that the rows of different branches stay apart. The tag is the name of the
// branch. The tags are sorted, so that the order of the branches may change without a loss of
// state.
func (l *lowering) merge(r *relation.Relation) (s stream) {
	inputs := map[string]string{}
	for _, branch := range r.Union {
		name := itemName(strings.TrimPrefix(branch.Name, r.Name+"-"))
		tag := name
		for n := 2; inputs[tag] != ""; n++ {
			tag = name + "-" + strconv.Itoa(n)
		}
		inputs[tag] = l.relation(branch).names[0]
		if branch.Updating {
			continue
		}

		// The result is a table, so each record of a stream becomes a row that only a TTL removes.
		// The state of a job therefore grows without limit. A local run gets no warning of that.
		if l.Local == nil && l.Script.Session.TTL == "" {
			l.report.Warnf(branch.Pos, "beside rows that change, each row of this stream is kept forever; %s", setATTL)
		}
	}
	tags := slices.Sorted(maps.Keys(inputs))
	for _, tag := range tags {
		s.names = append(s.names, inputs[tag])
	}

	o := l.stateful(&s, r, "union", "table with the key (branch, key); "+l.unionBound(r))
	o.setList("merge", tags...)
	if ttl := l.expiry.ttl[r]; ttl != "" {
		o.set("ttl", ttl)
	}
	return s
}

// unionBound describes what limits the state of a union.
func (l *lowering) unionBound(r *relation.Relation) string {
	switch ttl := l.expiry.ttl[r]; {
	case ttl != "":
		return "the rows of streams expire after " + ttl
	case slices.ContainsFunc(r.Union, isStream):
		return "the rows of streams are kept forever"
	}
	return "state is bounded by the rows of the tables"
}

// totals filters the results of a group with grouping sets down to its grand totals: the rows of
// the empty grouping set, such as the last set of a ROLLUP. An empty input would have those rows
// too. It returns s unchanged for any other group.
func (l *lowering) totals(s stream, r *relation.Relation) stream {
	if total := r.Query.Group.Total; total != nil {
		l.operator(&s, r, "total", r.Pos, "the rows of the empty grouping set").setExpr("filter", total.Is)
	}
	return s
}
