package oracle

import (
	"maps"
	"math"
	"slices"
	"strings"
)

// This file has the reference of a job whose pipeline is edited while it rests. A result that was
// emitted before the edit is that of the old pipeline. The new pipeline computes the others, from
// the old results so far and its own later ones.

// pause is the moment of an edit. A nil pause stands for a job without one.
type pause struct {
	// read is the number of events before the edit.
	read int
	// watermarks has those of the sources with time, and of the operators computed so far.
	watermarks map[string]int64
	// emitted has the early results of the old pipeline by step, and hadW its randomNode.hasW.
	emitted map[string][]item
	hadW    map[string]bool
	// over is true while the new pipeline is computed. fill is the value of w in old rows that lack it.
	over bool
	fill any
	// whole gives a new aggregate the records from before the edit too, which a job cannot do.
	whole bool
}

func (p *pause) watermark(name string) int64 {
	if w, ok := p.watermarks[name]; ok {
		return w
	}
	return math.MaxInt64
}

// noteInput holds the watermark of the current operator back to that of an input.
func (m *reference) noteInput(name string) {
	if p := m.pause; p != nil {
		p.watermarks[m.operator] = min(p.watermark(m.operator), p.watermark(name))
	}
}

// editedAt returns the due time from which the current operator has the new pipeline.
func (m *reference) editedAt() int64 {
	if m.pause == nil || !m.pause.over {
		return math.MinInt64
	}
	return m.pause.watermark(m.operator)
}

// splice replaces the early results of a step of n by those of the old pipeline. If the step waits
// for the watermark, a result is early by its due time, and otherwise if its cause is early.
func (m *reference) splice(n *randomNode, step string, waits bool, items []item) []item {
	p := m.pause
	if p == nil {
		return items
	}
	for i := 0; waits && i < len(items); i++ {
		items[i].early = items[i].due < p.watermark(m.operator)
	}
	step = m.operator + " " + step
	if !p.over {
		p.emitted[step], p.hadW[n.name] = withEarly(items, true), n.hasW
		return items
	}
	early := slices.Clone(p.emitted[step])
	for i := range early {
		early[i].value, early[i].old = p.reshaped(n, early[i].value), p.reshaped(n, early[i].old)
	}
	return append(early, withEarly(items, false)...)
}

func withEarly(items []item, early bool) []item {
	return slices.DeleteFunc(slices.Clone(items), func(it item) bool { return it.early != early })
}

// reshaped gives an old row the columns that n has now. JSON values stay as they are.
func (p *pause) reshaped(n *randomNode, row object) object {
	if row == nil || n.json || n.hasW == p.hadW[n.name] {
		return row
	}
	row = maps.Clone(row)
	row["w"] = p.fill
	if !n.hasW {
		delete(row, "w")
	}
	return row
}

// markAbsorbed marks the input that a new field of the aggregate n has missed.
func (m *reference) markAbsorbed(n *randomNode, items []item) []item {
	p := m.pause
	if p == nil || !p.over || p.whole || !n.hasW || p.hadW[n.name] || !strings.Contains(n.text, "aggregate:") {
		return items
	}
	onArrival := strings.Contains(n.text, "size:") && strings.Contains(n.text, "on_close")
	for i, it := range items {
		if it.value != nil && (it.due < m.editedAt() || onArrival && it.early) {
			items[i].value = maps.Clone(it.value)
			items[i].value[absorbed] = true
		}
	}
	return items
}

// retained removes the records that a shorter list had discarded before the edit.
func (m *reference) retained(items []item, r ranking) (out []item) {
	ranked := func(it item) bool {
		return r.formerN > 0 && it.due < m.editedAt() && it.value != nil && r.accepts(it.value)
	}
	for i, it := range items {
		ahead := 0
		for j, other := range items {
			if ranked(it) && ranked(other) && other.key == it.key {
				if order := r.compare(other.value, it.value); order < 0 || order == 0 && j < i {
					ahead++
				}
			}
		}
		if !ranked(it) || ahead < r.formerN {
			out = append(out, it)
		}
	}
	return out
}

// at returns the bounds for a record that is due at a time.
func (b between) at(due int64) between {
	if b.former != nil && due < b.editedAt {
		return *b.former
	}
	return b
}

// closed reports whether r is behind the watermark, and that watermark has passed its interval.
func (b between) closed(r sided) bool {
	_, last := b.at(r.due).span(r)
	return r.late() && last < r.due
}

// pairs reports whether the record later finds the record earlier.
func (b between) pairs(earlier, later sided) bool {
	first, last := b.at(later.due).span(earlier)
	_, laterLast := b.at(later.due).span(later)
	waits := min(last, b.deadline(earlier)) >= later.due && (earlier.due < later.due || laterLast >= later.due)
	return waits && later.time >= first && later.time <= last
}

// deadline returns the time up to which r waits. An edit never shortens the wait of a stored record.
func (b between) deadline(r sided) int64 {
	_, last := b.span(r)
	if b.former == nil || r.due >= b.editedAt {
		return last
	}
	_, former := b.former.span(r)
	if former < b.editedAt {
		return former
	}
	return max(former, last)
}
