package verification

import "slices"

// A row can differ although the job is right, as when its query depends on timing. Such a cause is
// a doubt. It withdraws no difference: the row stays counted and shown. If doubts cover all differing
// rows of an output, that output has the verdict InDoubt instead of Differs.

// Doubt is a cause that can make right rows differ.
type Doubt struct {
	// Because is a clause that names the cause.
	Because string
	// Faults are those that the cause can explain. If there are none, it can explain any.
	Faults []Fault
	// Rows, unless it is 0, is the number of rows with each of those faults that the cause concerns.
	// No two such doubts concern the same row.
	Rows int64
}

var allFaults = []Fault{Missing, Extra, Different, Repeated, Foreign, Merged}

// Doubt covers the rows with the given faults that are counted so far, or all of them if no fault is
// given. It does nothing if there is no such row.
func (o *Output) Doubt(because string, faults ...Fault) {
	o.DoubtAll([]Doubt{{Because: because, Faults: faults}})
}

// DoubtAll applies doubts to the rows that are counted so far.
func (o *Output) DoubtAll(doubts []Doubt) {
	for _, d := range doubts {
		for _, f := range allFaults {
			if len(d.Faults) > 0 && !slices.Contains(d.Faults, f) {
				continue
			}
			covered := o.countOf(f)
			if d.Rows > 0 {
				covered = min(covered, o.InDoubt[f]+d.Rows)
			}
			o.cover(f, covered, d.Because)
		}
	}
}

// CountInDoubt is Count for a row that a doubt can explain.
func (o *Output) CountInDoubt(f Fault, because string) (isExample bool) {
	isExample = o.Count(f)
	o.cover(f, o.InDoubt[f]+1, because)
	return isExample
}

// cover sets the number of rows with a fault that are in doubt.
func (o *Output) cover(f Fault, rows int64, because string) {
	if rows == 0 {
		return
	}
	if o.InDoubt == nil {
		o.InDoubt = map[Fault]int64{}
	}
	o.InDoubt[f] = rows
	if !slices.Contains(o.Doubts, because) {
		o.Doubts = append(o.Doubts, because)
	}
}

// Doubted returns the number of differing rows that are in doubt.
func (o *Output) Doubted() (rows int64) {
	for _, n := range o.InDoubt {
		rows += n
	}
	return rows
}

// Wrong returns the number of rows with the given faults that no doubt covers.
func (o *Output) Wrong(faults ...Fault) (rows int64) {
	for _, f := range faults {
		rows += o.countOf(f) - o.InDoubt[f]
	}
	return rows
}

// AllowDoubts makes an output count as not checked if all its differing rows are in doubt. Only the
// user can decide that.
func (o *Output) AllowDoubts() {
	if o.Wrong(allFaults...) > 0 {
		return
	}
	for _, because := range o.Doubts {
		o.Skip("%s in doubt: %s", o.Amount(o.Doubted()), because)
	}
	o.Missing, o.Extra, o.Different, o.Repeated, o.Foreign, o.Merged = 0, 0, 0, 0, 0, 0
	o.InDoubt, o.Doubts, o.Examples, o.Compared = nil, nil, nil, false
}
