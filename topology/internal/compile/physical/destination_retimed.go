package physical

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// If an edit gives a source event time, the name of a step's input changes:
//
//	stored:  operator total by shop (price int)
//	now:     operator total by shop (price int) with event time
//
// The in-flight records may still be usable. Package migrate/inflight decides that, and puts
// RetimedPrefix before the stored name. This file then finds the step, and converts the rows.
//
// ../doc.go defines "in-flight record" and "lookup".

// TimedMark is the part of Step.Takes, and so of a destination's name, which says that the step's
// input has event time. It follows the description of the values.
const TimedMark = " with event time"

// RetimedPrefix precedes a stored name if its step may have gained or lost event time since. The
// step may then take other columns too: only a step with event time buffers the rows of a stream,
// and the optimizer drops unread columns from buffered rows (rewrite/prune.go).
const RetimedPrefix = "retimed "

// retimedDestination finds the step for a name with RetimedPrefix. That step must have gained or
// lost event time. Apart from that, its name may differ from the stored one only in its columns,
// and d then converts the rows. ok is false if there is no such step.
func (p *Plan) retimedDestination(name string) (d Destination, ok bool) {
	was := strings.TrimPrefix(name, RetimedPrefix)
	// UnsortedMark, which says that a step takes its input in arrival order, is ignored too.
	untimed := strings.NewReplacer(TimedMark, "", UnsortedMark, "").Replace

	for i := range p.Steps {
		s := &p.Steps[i]
		is := s.destination()
		// Chain 0 is fed directly by the sources, so no edge has records for it.
		if s.Chain == 0 || strings.Contains(was, TimedMark) == strings.Contains(is, TimedMark) {
			continue
		}

		d = Destination{Name: name, Target: Target{ToStep, i}, Chain: s.Chain, plan: p}
		if Fits(untimed(was), untimed(is)) {
			return d, true
		}
		if d.columns = reshaping(untimed(was), untimed(is)); d.columns != nil {
			d.convert = new(d.columns.Row)
			return d, true
		}
	}
	return Destination{Name: name, plan: p}, false
}

// reshaping returns the conversion of rows from a stored destination name (was) to a new one (is).
// It returns nil unless the names differ only in their lists of columns, and no column changes its
// type.
func reshaping(was, is string) *keyed.Reshaping {
	formerStep, former := cutColumns(was)
	step, current := cutColumns(is)
	if step == "" || step != formerStep {
		return nil
	}

	r, ok := keyed.NewReshaping(former, current)
	if !ok || r.Retyped != nil {
		return nil
	}
	return r
}

// cutColumns splits a name such as "operator total (price int)" before its columns. step is "" if
// the name does not end with columns, or if one of them is pruned.
func cutColumns(name string) (step string, row keyed.Values) {
	at := strings.LastIndex(name, " (")
	if at < 0 || !strings.HasSuffix(name, ")") {
		return "", row
	}

	row.Format = format.Row.String()
	for column := range strings.SplitSeq(name[at+len(" ("):len(name)-len(")")], ", ") {
		end := strings.LastIndexByte(column, ' ')
		if end < 0 || strings.HasSuffix(column, UnreadMark) {
			return "", row
		}
		row.Columns = append(row.Columns, [2]string{column[:end], column[end+1:]})
	}
	return name[:at], row
}

// GainsEventTime reports whether the records for a retimed destination were stored without event time.
func (d *Destination) GainsEventTime() bool { return !strings.Contains(d.Name, TimedMark) }

// AddedColumns names the columns that are null in the converted records of d.
func (d *Destination) AddedColumns() []string {
	if d.columns == nil {
		return nil
	}
	return d.columns.Added
}

// Convert returns stored records with the columns that the destination takes. It does not modify
// the slice records, because other destinations may share it. If the destination is a lookup that
// stores several copies of its table, a change of that table is returned once for each copy; see
// table_copies.go.
func (d *Destination) Convert(records []record.Record) []record.Record {
	// d.former is set for the results of a top-N in the encoding of plan version 0; see
	// destination_ranked.go. They get today's encoding first, which d.convert expects.
	if d.former != nil {
		records = rewritten(records, d.rewriteFormerRows())
	}
	if d.convert != nil {
		records = rewritten(records, func(r *record.Record) ([]byte, error) { return (*d.convert)(r.Value) })
	}
	if copies := d.tableCopies(); copies != nil {
		records = copies.CopyChanges(records, copies.Storing(d.plan.Owners))
	}
	return records
}

// rewritten returns a copy of records with other values. It skips tombstones, and the partial
// results of an aggregate, whose values are not rows.
func rewritten(records []record.Record, rewrite keyed.Rewrite) []record.Record {
	converted := slices.Clone(records)
	for i := range converted {
		if converted[i].Value == nil || converted[i].Side == record.PartialSide {
			continue
		}

		value, err := rewrite(&converted[i])
		if err != nil {
			value = []byte{} // no row is empty, so the step reports a record error
		}
		converted[i].Value = value
	}
	return converted
}
