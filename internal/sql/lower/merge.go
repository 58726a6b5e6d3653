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
	inputs, bound := map[string]string{}, "state is bounded by the rows of the tables"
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

		bound = "the rows of streams are kept forever"
		if l.Local == nil && l.Script.Session.TTL == "" {
			l.report.Warnf(branch.Pos, "beside rows that change, each row of this stream is kept forever; %s", setATTL)
		}
	}
	tags := slices.Sorted(maps.Keys(inputs))
	for _, tag := range tags {
		s.names = append(s.names, inputs[tag])
	}

	ttl := l.expiry.ttl[r]
	if ttl != "" {
		bound = "the rows of streams expire after " + ttl
	}
	o := l.stateful(&s, r, "union", "table with the key (branch, key); "+bound)
	o.setList("merge", tags...)
	if ttl != "" {
		o.set("ttl", ttl)
	}
	return s
}

// totals returns those results of the group of r that an empty input would have too.
func (l *lowering) totals(s stream, r *relation.Relation) stream {
	if total := r.Query.Group.Total; total != nil {
		l.operator(&s, r, "total", r.Pos, "the rows of the empty grouping set").setExpr("filter", total.Is)
	}
	return s
}
