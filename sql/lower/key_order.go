package lower

import (
	"fmt"
	"maps"

	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
)

// A lookup by primary key sends each record to the subtask of its row, so the events of one order
// can overtake each other. A script in which that matters has a second form. There, each subtask
// has a copy of the table (a broadcast), so the records of a Kafka key stay together and in order.
// The optimizer's rule key_lookup still finds each row by its key.

// lookupsToOrder returns the lookups that would reorder the records of a key declared with
// 'key.fields', although a result depends on their order. harmful has those behind which some result
// does not compare positions.
func lookupsToOrder(o Options) (lookups, harmful []*relation.Relation) {
	// No lookup has to keep the order in a local run, or if the script sets 'weir.order' to 'time' or
	// 'arrival' (hasChosenOrder). But lowerJob also needs the second form of a script with 'arrival'
	// (AcceptsArrival), and asks for it with o.InKeyOrder. That setting is then disregarded.
	if o.hasChosenOrder() && (!o.InKeyOrder || !o.Script.Session.AcceptsArrival) {
		return nil, nil
	}

	var uses []*arrivalUse
	for _, r := range relationsOf(o.Outputs) {
		if u := arrivalUseOf(r); u != nil {
			uses = append(uses, u)
		}
		uses = append(uses, arrivalUsesOfCall(r)...)
	}
	for _, out := range o.Outputs {
		if u := keyedUseOf(out); u != nil {
			uses = append(uses, u)
		}
	}

	for _, u := range uses {
		lookups = append(lookups, u.scatteringLookups()...)
		if !u.isOrderedByPositions() {
			harmful = append(harmful, u.scatteringLookups()...)
		}
	}
	return lookups, harmful
}

// scatteringLookups returns the lookups that alone keep the records of a key from reaching u in order.
func (u *arrivalUse) scatteringLookups() (lookups []*relation.Relation) {
	// If the records of a key start in one partition or subtask, only the lookups that scatter
	// them over several subtasks can break their order. See keyPath.
	if path := u.keyPath(); path.partitioned {
		return path.scattering
	}
	// Keeping the order in a lookup helps only if the key starts in one partition, and no other
	// step on the way distributes the records by another key.
	for _, route := range u.routes() {
		if route.declared && route.regrouping == nil {
			lookups = append(lookups, route.scattering...)
		}
	}
	return lookups
}

// keyedUseOf describes an output that writes a stream with a Kafka key. Its consumers see the
// records of each key in the order of arrival, so that order matters. keyedUseOf returns nil for
// any other output, including the results of a GROUP BY. The relation of an output always has a
// Query.
func keyedUseOf(out *relation.Output) *arrivalUse {
	if r := out.Relation; out.Key != nil && !r.Updating && r.Query.Group == nil {
		return &arrivalUse{input: r.Query.Input, key: out.Key, comparesPositions: comparesPositions(out)}
	}
	return nil
}

// lowerJob lowers a job, and also its second form if one of its lookups must keep the order of a
// key.
//
// A script with 'weir.order' = 'arrival' gets that form too, marked as Declined. An edit may have
// added that setting, and the instances then restart one by one. The setting does not change the
// revision of the job, so a restarted instance must be able to work for a coordinator that still
// runs the second form.
func lowerJob(o Options, report *syntax.Report) *Pipeline {
	p := Lower(o, report)
	o.InKeyOrder = true
	// There is no second form if no lookup needs it, even with the setting 'arrival' disregarded.
	if p == nil || p.LookupsToOrder == nil && !o.Script.Session.AcceptsArrival {
		return p
	}
	if lookups, _ := lookupsToOrder(o); p.LookupsToOrder == nil && lookups == nil {
		return p
	}

	// The report is dropped, because the first form has already reported on the same script. A new
	// job takes the second form by default. Preferred, from 'weir.order' = 'key', makes a running job
	// switch to it too.
	p.InKeyOrder = Lower(o, new(syntax.Report))
	if p.InKeyOrder != nil {
		p.InKeyOrder.Preferred, p.InKeyOrder.Declined = o.Script.Session.InKeyOrder, o.Script.Session.AcceptsArrival
	}
	return p
}

// inKeyOrder returns a copy of the join of the lookup r as a broadcast, with the equalities of its
// key as conditions in On. The optimizer's rule key_lookup needs equalities that cannot fail. So
// each part of the key that is not a plain column is computed before the join. It is added to the
// parameter fields, which is the section of the map operator on the left side.
func (l *lowering) inKeyOrder(r *relation.Relation, fields section) *relation.Join {
	j, left := *r.Join, *r.Join.Left
	left.Fields = maps.Clone(left.Fields)
	j.Left, j.Broadcast = &left, true

	b := &bind.Binder{Report: l.report}
	var equalities []*expr.Expr
	for i, part := range j.KeyParts {
		// value is the part as an expression over the input of that map. It is nil if the part cannot
		// be written so, for example because it reads the record's key. The part then stays in On.
		value, guards := l.guards.KeyPart(r, r.Join.Left, part.Left)
		if value != nil && part.Left.Op != expr.Field {
			field := left.Fields.Claim(fmt.Sprint("key_", i+1))
			fields.setExpr(field, value, guards...)
			part.Left = expr.New(expr.Field, field, part.Left.Type)
		}
		equalities = append(equalities, b.Apply(r.Pos, "=", part.Left, part.Right))
	}
	j.On = bind.AllTrue(b, equalities)
	if r.Join.On != nil {
		j.On = b.Apply(r.Pos, "AND", j.On, r.Join.On)
	}
	return &j
}
