package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/sql/syntax"
	"github.com/weirstream/weir/internal/sql/types"
)

// conjuncts returns conditions that are all true exactly if e is true.
func (b *binder) conjuncts(e *Expr) (all []*Expr) {
	switch {
	case e.Op == Literal && e.Text == "TRUE":
		return nil
	case e.Op == Call && (e.Name == "AND" || e.Name == "IS TRUE"):
		for _, arg := range e.Args {
			all = append(all, b.conjuncts(arg)...)
		}
		return all
	case e.Op == Call && e.Name == "BETWEEN":
		return []*Expr{b.apply(e.Pos, ">=", e.Args[0], e.Args[1]), b.apply(e.Pos, "<=", e.Args[0], e.Args[2])}
	}
	return []*Expr{e}
}

// splitAnd returns the operands of a chain of AND. e may be nil.
func splitAnd(e *syntax.Expr) []*syntax.Expr {
	switch {
	case e == nil:
		return nil
	case e.Kind == syntax.Call && e.Text == "AND":
		return append(splitAnd(e.Args[0]), splitAnd(e.Args[1])...)
	}
	return []*syntax.Expr{e}
}

// borrowed returns the conditions of WHERE that need only names. WHERE still checks them all, so
// those with a call such as RAND() are left out: it would have another value each time.
func (b *builder) borrowed(q fromContext, names *scope) (conditions []*Expr) {
	within := *names
	within.exact = q.joined // a later input may have the exact name
	for _, e := range splitAnd(q.where) {
		trial := binder{Report: &syntax.Report{}, weight: b.weight, zone: b.zone}
		if bound := trial.bind(&within, e); !bound.has(hasError|hasAggregate) && !bound.contains(isSupplied) {
			conditions = append(conditions, trial.conjuncts(bound)...)
		}
		// The search for an unknown name counts too, so that many conditions over many joins end quickly.
		b.weight = trial.weight + 16*len(trial.Errors)*len(names.names)
		if b.exhausted() {
			b.Errorf(e.Pos, "WHERE is too large to search it for the conditions of each join; move those to ON")
			return nil
		}
	}
	return conditions
}

// mirrored has the operator of each comparison for swapped operands.
var mirrored = map[string]string{"=": "=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

// comparison is a condition of the form right op left, with one operand from each side.
type comparison struct {
	of, left, right *Expr
	op              string
}

// comparisons are sorted, so that the order of the conditions may change.
func comparisons(j *Join, conditions []*Expr) (all []comparison) {
	for _, e := range conditions {
		switch {
		case e.Op != Call || mirrored[e.Name] == "":
		case j.Left.has(e.Args[0]) && j.Right.has(e.Args[1]):
			all = append(all, comparison{e, e.Args[0], e.Args[1], mirrored[e.Name]})
		case j.Left.has(e.Args[1]) && j.Right.has(e.Args[0]):
			all = append(all, comparison{e, e.Args[1], e.Args[0], e.Name})
		}
	}
	slices.SortFunc(all, func(a, b comparison) int {
		return cmp.Or(cmp.Compare(a.left.Text, b.left.Text), cmp.Compare(a.right.Text, b.right.Text))
	})
	return all
}

// matching is what the verb join checks of some conditions.
type matching struct {
	// left and right are the parts of the keys.
	left, right []*Expr
	// ensured are the conditions that hold for every pair.
	ensured []*Expr
}

func (m *matching) addKey(c comparison) {
	m.left, m.right, m.ensured = append(m.left, c.left), append(m.right, c.right), append(m.ensured, c.of)
}

// match sets the keys, the bounds and the filter of j, and reports whether the verb can run it. An
// inner join uses the conditions of WHERE only if ON is not enough, so that WHERE may change.
func match(b *builder, j *Join, at syntax.Pos, on []*Expr, where func() []*Expr) bool {
	m := matchingOf(j, on)
	if j.Type == syntax.Inner && (m == nil || j.Kind == Interval && m.left == nil) {
		m = matchingOf(j, slices.Concat(on, where()))
	}
	switch {
	case m == nil && j.Kind == AsOf:
		b.Errorf(at, "FOR SYSTEM_TIME AS OF an event time needs the key of %s; compare each of (%s), unchanged, with =",
			j.Right.Alias, strings.Join(namesOf(j.Right.Input.Key), ", "))
		return false
	case m == nil && j.Kind == Latest && j.Left.Input.Updating:
		b.Errorf(at, "a lookup for rows that change needs the key of %s; compare each of (%s), unchanged, with =, "+
			"or remove FOR SYSTEM_TIME", j.Right.Alias, strings.Join(namesOf(j.Right.Input.Key), ", "))
		return false
	case m == nil && j.Kind == Latest:
		j.On, j.Broadcast = pairCondition(b.binder, on), true
	case m == nil:
		byEqualities(j, b.binder, at, on, where)
	case j.Between.Lower > j.Between.Upper:
		b.Errorf(at, "no pair can meet the time bounds of the join; put the earlier bound first")
		return false
	case j.Type == syntax.Inner:
		j.Filter = allTrue(b.binder, without(on, m.ensured))
		joinKeys(b, j, at, m)
	default:
		j.On = pairCondition(b.binder, without(on, m.ensured))
		joinKeys(b, j, at, m)
	}
	return true
}

// joinKeys sets the keys. They match by their text, and a list with a null matches nothing. A table
// of change events gets a new key from its columns.
func joinKeys(b *builder, j *Join, at syntax.Pos, m *matching) {
	j.Left.Key = b.apply(at, "ROW", m.left...)
	switch form := j.Right.Input.keyForm; {
	case j.Kind == Interval, form == foreignKey:
		j.Right.Key = b.apply(at, "ROW", m.right...)
	case form == textKey:
		j.Left.Key = cast(m.left[0], types.Of(types.String))
	case form == objectKey:
		j.Left.Key = objectOf(b, at, j.Right.Input.Key, m.left)
	}
}

// objectOf returns the objectKey that has values in its parts. It is null if one of them is.
func objectOf(b *builder, at syntax.Pos, parts []Column, values []*Expr) *Expr {
	var pairs []*Expr
	var absent *Expr
	names := namesOf(parts)
	for _, name := range slices.Sorted(slices.Values(names)) {
		value := values[slices.Index(names, name)]
		isNull := b.apply(at, "IS NULL", value)
		if absent != nil {
			isNull = b.apply(at, "OR", absent, isNull)
		}
		pairs, absent = append(pairs, stringLiteral(name), value), isNull
	}
	return b.apply(at, "IF", absent, null(), b.apply(at, "NAMED_ROW", pairs...))
}

// matchingOf returns nil if the conditions are not enough for the kind of j.
func matchingOf(j *Join, conditions []*Expr) *matching {
	switch j.Kind {
	case Regular:
		return nil
	case Interval:
		return byTime(j, conditions)
	}
	m := byKey(j, conditions)
	if m == nil && j.Kind == Tables && j.Type == syntax.Inner {
		swapped := Join{Left: j.Right, Right: j.Left}
		if m = byKey(&swapped, conditions); m != nil {
			j.Left, j.Right = j.Right, j.Left
		}
	}
	return m
}

func byKey(j *Join, conditions []*Expr) *matching {
	if j.Right.Input.keyForm == pairKey { // no columns give the key of its records
		return nil
	}
	m, all := &matching{}, comparisons(j, conditions)
	for _, part := range j.Right.Input.Key {
		i := slices.IndexFunc(all, func(c comparison) bool { return c.op == "=" && j.Right.holds(c.right, part) })
		if i < 0 {
			return nil
		}
		m.addKey(all[i])
	}
	return m
}

// needsInferredBounds reports whether j is an interval join only by its inferred timings.
func needsInferredBounds(j *Join, on []*Expr, where func() []*Expr) bool {
	trial := *j
	if j.Kind != Interval || byTime(&trial, on) != nil {
		return false
	}
	if j.Type == syntax.Inner {
		on = slices.Concat(on, where())
	}
	if byTime(&trial, on) != nil {
		return false
	}

	trial.infers = true
	return byTime(&trial, on) != nil
}

// mayFilterByTime reports whether j is a semi or an anti join of two streams with time bounds.
func mayFilterByTime(j *Join, on []*Expr) bool {
	trial := *j
	trial.infers = true
	ofStreams := !j.Left.Input.Updating && !j.Right.Input.Updating
	return j.Filters() && ofStreams && byTime(&trial, on) != nil && trial.Between.Lower <= trial.Between.Upper
}

// byTime also sets j.Between.
func byTime(j *Join, conditions []*Expr) *matching {
	m := &matching{}
	j.Between = unbounded
	for _, c := range comparisons(j, conditions) {
		if c.op == "=" && !c.left.Constant() && !c.right.Constant() {
			m.addKey(c)
		}
		left, right := timingOf(c.left, j.Left.columns), timingOf(c.right, j.Right.columns)
		if c.op != "=" || !left.pairsWindows(right) {
			left, right = left.byValue(), right.byValue()
		}
		if left.known && right.known && (j.infers || !left.inferred && !right.inferred) {
			j.Between.narrow(c.op, Span{right.lag.Lower - left.lag.Upper, right.lag.Upper - left.lag.Lower})
		}
		if left.isExact() && right.isExact() {
			m.ensured = append(m.ensured, c.of)
		}
	}
	if j.Between.Lower < -2*maxShift || j.Between.Upper > 2*maxShift {
		return nil
	}
	return m
}

// narrow applies a comparison. equal holds the difference of the event times for equal operands.
func (s *Span) narrow(op string, equal Span) {
	if op == "<" || op == ">" {
		equal = Span{equal.Lower + 1, equal.Upper - 1}
	}
	if op[0] != '<' {
		s.Lower = max(s.Lower, equal.Lower)
	}
	if op[0] != '>' {
		s.Upper = min(s.Upper, equal.Upper)
	}
}
