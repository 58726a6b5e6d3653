package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
)

// Some results depend on the order in which the records of a key arrive, such as LAST_VALUE or the
// row of an upsert table. Each is called a use of that order; see arrival.go. This file finds every
// way by which records reach such a result, also through unions and through steps with another key.
// That tells which lookups must keep the order, and where it is lost anyway.

// keyRoute is one way from a table to a result that depends on the order of arrival.
type keyRoute struct {
	table *relation.Relation
	// declared is true if the table's key.fields put all records of one key of that result into one
	// partition.
	declared bool
	// lookups has all lookups on the way. scattering has those that send the records of one key to
	// several subtasks.
	lookups, scattering []*relation.Relation
	// regrouping is a step that distributes the records by another key, or nil.
	regrouping *relation.Relation
}

// routes returns the ways by which the records of tables reach u. keyRoute.follow tells which ways
// are left out.
func (u *arrivalUse) routes() []keyRoute { return keyRoute{}.follow(u.input, copiedBy(u.key)) }

// follow continues a route upstream from r. parts are the expressions that read the key from the
// rows of r. It returns a route for each table that it reaches, so a union can give several.
//
// It drops a route that meets changing rows. It also drops one that meets a rank or an OVER that is
// partitioned by the key. Such a step either sorts its input, or is itself a use of the order and
// has its own routes.
func (route keyRoute) follow(r *relation.Relation, parts []*expr.Expr) (routes []keyRoute) {
	r, parts = throughQueries(r, parts)
	switch side := streamSide(r); {
	case r.Table != nil:
		route.table, route.declared = r, isPartitionedBy(r, parts)
		return []keyRoute{route}
	case side != nil: // r is a lookup or an UNNEST, and side is its input stream
		if r.Join != nil {
			route.lookups = append(slices.Clip(route.lookups), r)
		}
		if scatters(r, parts) {
			route.scattering = append(slices.Clip(route.scattering), r)
		}
		return route.follow(side.Input, carriedFrom(side, parts))
	case r.Updating:
		return nil
	case r.Rank != nil, r.Over != nil:
		if isPartitionedBy(r, parts) {
			return nil
		}
		route.regrouping = r
		return route.follow(r.Inputs()[0], parts)
	}

	// A union matches its columns by position. Any other kind of relation ends the route here.
	for _, branch := range r.Union {
		var own []*expr.Expr
		for i, c := range r.Columns {
			if read := branch.Columns[i].Read; read != nil && c.Read != nil && containsAll(parts, c.Read) {
				own = append(own, read)
			}
		}
		routes = append(routes, route.follow(branch, own)...)
	}
	return routes
}

// scatters reports whether r is a lookup that can send records with equal values of parts to
// different subtasks, because its join key reads other columns.
func scatters(r *relation.Relation, parts []*expr.Expr) bool {
	return r.Join != nil && !r.Join.Broadcast && !readsOnly(r.Join.Left.Key, parts)
}

// warnOfRegrouping warns if a step with another key undoes the order that a lookup would keep for u.
// It reports whether it has warned.
func (l *lowering) warnOfRegrouping(u *arrivalUse, remedy string) bool {
	for _, route := range u.routes() {
		// The key starts in one partition, so the lookups could keep its order but for the
		// regrouping.
		if route.declared && route.regrouping != nil && route.lookups != nil {
			l.report.Warnf(route.regrouping.Pos, "%s depends on the order of arrival, and the lookup in %s cannot "+
				"keep the order of the key of %s, because this PARTITION BY has another key; "+
				"%s, or SET 'weir.order' to 'arrival' to accept that",
				u.subject, route.lookups[0].Join.Alias, route.table.Table.Name, remedy)
			return true
		}
	}
	return false
}

// warnOfAppends warns if an output appends records with a key, and a step with another key upstream
// loses the order of that key.
func (l *lowering) warnOfAppends(out *relation.Output) {
	if u := keyedUseOf(out); u != nil && !l.hasChosenOrder() && !out.Target.Upsert {
		u.subject = "the order of a key in " + out.Target.Name
		l.warnOfRegrouping(u, "run one subtask")
	}
}
