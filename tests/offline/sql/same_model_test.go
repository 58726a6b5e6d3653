package sql

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// This file is the reference for TTLs. It applies the rules of docs/sql/ttl.md to one record
// after the other, in the order of time. It knows no partitions, watermarks or checkpoints.

// noTTL is a TTL that outlasts every input.
const noTTL = 1 << 40

type ttlChangeKind int

const (
	rowPut ttlChangeKind = iota
	rowDeleted
	rowFinal
)

// ttlChange is what happens to the row id, which has the columns k and n. A stream only has rowPut.
type ttlChange struct {
	kind     ttlChangeKind
	id       string
	at, k, n int
	// expiry is true if time has caused the change, and false if a record has.
	expiry bool
}

// ttlHistory is a relation as its changes in the order of time.
type ttlHistory []ttlChange

// ttlOutput collects the history of a step, and has its clock.
type ttlOutput struct {
	history ttlHistory
	// open has the rows that can still change.
	open map[string]ttlChange
	now  int
	// expiring is true before the records of that time.
	expiring bool
	// moments are the times at which the step has something to do.
	moments []int
	// rightFirst is the order in which a join takes a record that reaches both of its sides.
	rightFirst bool
}

// ttlTies is a way to handle the changes of one millisecond, which the order of time leaves open.
type ttlTies struct {
	// eager gives each change a result of its own. reversed turns the order of a top-N's changes around.
	eager, reversed bool
}

func (o *ttlOutput) put(id string, k, n int) {
	if old, found := o.open[id]; !found || old.n != n {
		o.open[id] = ttlChange{rowPut, id, o.now, k, n, false}
		o.history = append(o.history, o.open[id])
	}
}

// end deletes a row or makes it final, if it is open.
func (o *ttlOutput) end(id string, kind ttlChangeKind) {
	if old, found := o.open[id]; found {
		o.history = append(o.history, ttlChange{kind, id, o.now, old.k, old.n, o.expiring})
		delete(o.open, id)
	}
}

// after returns a later time, at which the step is asked to expire its state.
func (o *ttlOutput) after(d int) int {
	if i, found := slices.BinarySearch(o.moments, o.now+d); !found {
		o.moments = slices.Insert(o.moments, i, o.now+d)
	}
	return o.now + d
}

// ttlStep is an operator of the reference. expire and emit may be nil.
type ttlStep struct {
	change       func(side int, c ttlChange)
	expire, emit func()
}

// run passes the inputs to a step. What expires at a time does so before the records of that time.
func (o *ttlOutput) run(step ttlStep, inputs ...ttlHistory) ttlHistory {
	o.open = map[string]ttlChange{}
	for _, c := range slices.Concat(inputs...) {
		o.after(c.at)
		if c.kind == rowFinal && !c.expiry {
			o.after(c.at + 1)
		}
	}
	phase := func(expiring bool, then func()) {
		o.expiring = expiring
		for side := range inputs {
			if o.rightFirst {
				side = 1 - side
			}
			in := inputs[side]
			for ; len(in) > 0 && in[0].at == o.now && in[0].expiry == expiring; in = in[1:] {
				step.change(side, in[0])
			}
			inputs[side] = in
		}
		if then != nil {
			then()
		}
	}

	for len(o.moments) > 0 && o.moments[0] < noTTL {
		o.now = o.moments[0]
		phase(true, step.expire)
		phase(false, step.emit)
		o.moments = o.moments[1:]
	}
	return o.history
}

// selected is a projection with a filter.
func (h ttlHistory) selected(f func(k, n int) (newK, newN int, keep bool)) ttlHistory {
	var o ttlOutput
	return o.run(ttlStep{change: func(_ int, c ttlChange) {
		if k, n, keep := f(c.k, c.n); keep && c.kind == rowPut {
			o.put(c.id, k, n)
		} else {
			o.end(c.id, cmp.Or(c.kind, rowDeleted))
		}
	}}, h)
}

// firstRows drops the records of a stream that come within the TTL of one that passed with their k.
func (h ttlHistory) firstRows(ttl int) (passed ttlHistory) {
	until := map[int]int{}
	for _, c := range h {
		if c.at >= until[c.k] {
			until[c.k] = c.at + ttl
			passed = append(passed, c)
		}
	}
	return passed
}

// newValues has n = 1 for each record of a stream whose k and n have not occurred for the TTL, and
// n = 0 for the others. A distinct count over a stream is their sum.
func (h ttlHistory) newValues(ttl int, lags ttlLags) (marked ttlHistory) {
	until := map[[2]int]int{}
	for _, c := range h {
		value := [2]int{c.k, c.n}
		c.n = 0
		if c.at >= until[value] {
			c.n = 1
		}
		until[value] = max(until[value], c.at+lags[c.at]+ttl)
		marked = append(marked, c)
	}
	return marked
}

// ttlGrouping describes a GROUP BY, a DISTINCT, a top-N or a last row.
type ttlGrouping struct {
	ttl      int
	ofStream bool
	ties     *ttlTies
	// byValue makes n a part of the key.
	byValue bool
	// of returns the rows of a group, at most two. The values of a stream are in the order of time.
	of func(values []int) []int
}

type ttlGroup struct {
	k, until int
	final    []int
	open     map[string]int
}

// grouped keeps a group until all its rows are final, and none has changed for the TTL, both by event
// time and by Kafka timestamps.
func (h ttlHistory) grouped(by ttlGrouping, lags ttlLags) ttlHistory {
	var o ttlOutput
	renew := func(g *ttlGroup) { g.until = max(g.until, o.after(lags[o.now]+by.ttl)) }
	groups, groupOf := map[string]*ttlGroup{}, map[string]*ttlGroup{}
	places := []string{"a", "b"}

	change := func(_ int, c ttlChange) {
		if old := groupOf[c.id]; old != nil {
			delete(old.open, c.id)
			delete(groupOf, c.id)
			if c.kind == rowFinal {
				old.final = append(old.final, c.n)
			} else {
				renew(old)
			}
		}
		if c.kind != rowPut {
			return
		}

		key := fmt.Sprint(c.k, onlyIf(by.byValue, c.n))
		g := cmp.Or(groups[key], &ttlGroup{k: c.k, open: map[string]int{}})
		groups[key] = g
		renew(g)
		if by.ofStream {
			g.final = append(g.final, c.n)
		} else {
			g.open[c.id], groupOf[c.id] = c.n, g
		}
	}
	expire := func() {
		for _, key := range slices.Sorted(maps.Keys(groups)) {
			if g := groups[key]; len(g.open) == 0 && g.until <= o.now {
				for _, place := range places {
					o.end(key+place, rowFinal)
				}
				delete(groups, key)
			}
		}
	}
	emit := func() {
		for _, key := range slices.Sorted(maps.Keys(groups)) {
			rows := groups[key].rows(by.of)
			for i := range places {
				if by.ties.reversed {
					i = len(places) - 1 - i
				}
				if i < len(rows) {
					o.put(key+places[i], groups[key].k, rows[i])
				} else {
					o.end(key+places[i], rowDeleted)
				}
			}
		}
	}
	if by.ties.eager {
		each := func(side int, c ttlChange) {
			change(side, c)
			emit()
		}
		return o.run(ttlStep{each, expire, nil}, h)
	}
	return o.run(ttlStep{change, expire, emit}, h)
}

func (g *ttlGroup) rows(of func([]int) []int) []int {
	values := slices.AppendSeq(slices.Clone(g.final), maps.Values(g.open))
	if len(values) == 0 {
		return nil
	}
	return of(values)
}

// finalAfter makes each record of a stream a row that is final after the TTL.
func (h ttlHistory) finalAfter(ttl int) ttlHistory {
	var all ttlHistory
	for _, c := range h {
		all = append(all, ttlChange{rowFinal, c.id, c.at + ttl, c.k, c.n, true})
	}
	all = append(all, h...)
	slices.SortStableFunc(all, func(a, b ttlChange) int { return cmp.Compare(a.at, b.at) })
	return all
}

func (h ttlHistory) unionAll(other ttlHistory) ttlHistory {
	var o ttlOutput
	return o.run(ttlStep{change: func(side int, c ttlChange) {
		c.id = fmt.Sprint(side, ":", c.id)
		o.history = append(o.history, c)
	}}, h, other)
}

// joinedValue is the column n of a join. A missing side counts as 0.
func joinedValue(left, right int) int { return left + 3*right }

// ttlJoinSide is one side of a regular join on k.
type ttlJoinSide struct {
	ttl int
	// outer gives a row without a match a result of its own.
	stream, outer bool
	rows          []*ttlJoinRow
}

type ttlJoinRow struct {
	ttlChange
	// matches includes those that have expired.
	until, matches int
	final          bool
}

// ttlJoin keeps a row until it is final and more than the TTL old, or until its key returns.
type ttlJoin struct {
	ttlOutput
	sides [2]ttlJoinSide
}

func (h ttlHistory) joined(right ttlHistory, sides [2]ttlJoinSide, rightFirst bool) ttlHistory {
	j := ttlJoin{ttlOutput{rightFirst: rightFirst}, sides}
	results := j.run(ttlStep{change: j.change, expire: j.expire}, h, right)
	if joinsToStream(sides) {
		return slices.DeleteFunc(results, func(c ttlChange) bool { return c.kind == rowFinal })
	}
	return results
}

func joinsToStream(sides [2]ttlJoinSide) bool {
	return sides[0].stream && sides[1].stream && !sides[0].outer && !sides[1].outer
}

// result applies kind to the pair of two rows. other is nil for the result of a row without a match.
func (j *ttlJoin) result(kind ttlChangeKind, side int, own, other *ttlJoinRow) {
	if other == nil && (!j.sides[side].outer || own.matches > 0) {
		return
	}

	var pair [2]*ttlJoinRow
	pair[side], pair[1-side] = own, cmp.Or(other, &ttlJoinRow{})
	if id := "(" + pair[0].id + "," + pair[1].id + ")"; kind == rowPut {
		j.put(id, own.k, joinedValue(pair[0].n, pair[1].n))
	} else {
		j.end(id, kind)
	}
}

func (j *ttlJoin) partners(side, k int) []*ttlJoinRow {
	return slices.DeleteFunc(slices.Clone(j.sides[1-side].rows), func(r *ttlJoinRow) bool { return r.k != k })
}

func (j *ttlJoin) change(side int, c ttlChange) {
	rows := j.sides[side].rows
	switch i := slices.IndexFunc(rows, func(r *ttlJoinRow) bool { return r.id == c.id }); {
	case i < 0:
		j.add(side, c)
	case c.kind == rowFinal:
		rows[i].final = true
	case c.kind == rowDeleted:
		j.remove(side, rows[i], rowDeleted)
	case rows[i].final:
		j.remove(side, rows[i], rowFinal)
		j.add(side, c)
	default:
		rows[i].n = c.n
		for _, other := range append(j.partners(side, c.k), nil) {
			j.result(rowPut, side, rows[i], other)
		}
	}
}

func (j *ttlJoin) add(side int, c ttlChange) {
	s := &j.sides[side]
	own := &ttlJoinRow{ttlChange: c, until: j.after(s.ttl + 1), final: s.stream}
	s.rows = append(s.rows, own)
	for _, other := range j.partners(side, c.k) {
		j.result(rowDeleted, 1-side, other, nil)
		j.result(rowPut, side, own, other)
		own.matches++
		other.matches++
	}
	j.result(rowPut, side, own, nil)
}

func (j *ttlJoin) remove(side int, own *ttlJoinRow, kind ttlChangeKind) {
	j.sides[side].rows = slices.DeleteFunc(j.sides[side].rows, func(r *ttlJoinRow) bool { return r == own })
	j.result(kind, side, own, nil)
	for _, other := range j.partners(side, own.k) {
		j.result(kind, side, own, other)
		if kind == rowDeleted {
			other.matches--
			j.result(rowPut, 1-side, other, nil)
		}
	}
}

func (j *ttlJoin) expire() {
	for side := range j.sides {
		for _, r := range slices.Clone(j.sides[side].rows) {
			if r.final && r.until <= j.now {
				j.remove(side, r, rowFinal)
			}
		}
	}
}

// joinedByKey joins changing rows with a table whose key is k. A result is final when its left row
// is. A final right row stays while a left row refers to it.
func (h ttlHistory) joinedByKey(table ttlHistory, outer, rightFirst bool, value func(n, match int) int) ttlHistory {
	o := ttlOutput{rightFirst: rightFirst}
	left, right := map[string]ttlChange{}, map[int]ttlChange{}

	change := func(side int, c ttlChange) {
		switch {
		case side == 0 && c.kind == rowPut:
			left[c.id] = c
		case side == 0:
			delete(left, c.id)
			o.end(c.id, c.kind)
		case c.kind == rowDeleted:
			delete(right, c.k)
		default:
			right[c.k] = c
		}

		referred := slices.ContainsFunc(slices.Collect(maps.Values(left)), func(l ttlChange) bool { return l.k == c.k })
		if right[c.k].kind == rowFinal && !referred {
			delete(right, c.k)
		}
	}
	emit := func() {
		for _, id := range slices.Sorted(maps.Keys(left)) {
			if match, found := right[left[id].k]; found || outer {
				o.put(id, left[id].k, value(left[id].n, match.n))
			} else {
				o.end(id, rowDeleted)
			}
		}
	}
	return o.run(ttlStep{change: change, emit: emit}, h, table)
}

// sinkRows returns the sorted rows of a topic that h is written to.
func (h ttlHistory) sinkRows() []string {
	rows := map[string]string{}
	for _, c := range h {
		switch c.kind {
		case rowPut:
			rows[c.id] = fmt.Sprintf(`{"k":%d,"n":%d}`, c.k, c.n)
		case rowDeleted:
			delete(rows, c.id)
		}
	}
	return slices.Sorted(maps.Values(rows))
}
