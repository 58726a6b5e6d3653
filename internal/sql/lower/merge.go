package lower

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/sql/relation"
)

// merge writes a union with rows that change. The tag of a branch is the name of its input. The tags
// are sorted, so that the order of the branches may change.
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

// totals returns those results of the group of r that an empty input would have too.
func (l *lowering) totals(s stream, r *relation.Relation) stream {
	if total := r.Query.Group.Total; total != nil {
		l.operator(&s, r, "total", r.Pos, "the rows of the empty grouping set").setExpr("filter", total.Is)
	}
	return s
}
