// Package verification describes the outcome of weir verify, which compares each upsert topic with
// the result of its query, and each database table with its topic. It does no I/O.
//
// The expected rows of a topic are those that a replay of the input computes. The expected rows of
// a table are those in its topic.
package verification

import (
	"fmt"
	"slices"
	"time"
)

// Verdict sums up a comparison.
type Verdict string

// The verdicts. Each takes precedence over those before it.
const (
	// Right means that all rows were compared, and that none differs.
	Right Verdict = "right"
	// Unchecked means that no difference was found, but that some or all rows were not compared.
	Unchecked Verdict = "not_checked"
	// InDoubt means that rows differ, and that a doubt can explain each of them; see doubt.go.
	InDoubt Verdict = "in_doubt"
	// Differs means that a row is missing, extra or different, and that no doubt can explain it.
	Differs Verdict = "differs"
)

// Kind tells what an output is.
type Kind string

// The kinds of outputs. Destination stands for any that is no table, such as files or a service.
const (
	Topic       Kind = "topic"
	Table       Kind = "table"
	Destination Kind = "destination"
)

// Fault tells how a row differs.
type Fault string

// The faults of a row.
const (
	Missing   Fault = "missing"
	Extra     Fault = "extra"
	Different Fault = "different"
	// Repeated is a further copy of an appended record. It does not count as extra.
	Repeated Fault = "repeated"
	// Merged is a row that a table lacks, because it takes the key for that of another row. It counts
	// as missing, and no repair can restore it.
	Merged Fault = "merged"
	// Foreign is an extra row of a table whose key has no record in the topic. The job may never
	// have written that row, so no repair deletes it.
	Foreign Fault = "foreign"
)

// ExamplesPerFault limits the examples of each fault in one output.
const ExamplesPerFault = 3

// Example is a row that differs, as text for people.
type Example struct {
	Fault Fault  `json:"fault"`
	Key   string `json:"key"`
	// Actual is nil for a missing row, and Expected for an extra one.
	Actual   *string `json:"actual"`
	Expected *string `json:"expected"`
}

// Output is the comparison of one topic, table or other destination.
type Output struct {
	Kind Kind   `json:"kind"`
	Name string `json:"name"`
	// Topic is the topic that feeds a table or another destination.
	Topic string `json:"topic,omitempty"`
	// Appended is true if the output has records instead of rows with a key. No repair changes those.
	Appended bool `json:"appended,omitempty"`
	// Compared is true if the comparison has covered all rows that can be compared at all. Unchecked
	// may still name others, such as those whose input is gone.
	Compared bool `json:"-"`
	// Verdict is set by Report.Conclude.
	Verdict   Verdict `json:"verdict"`
	Missing   int64   `json:"missing"`
	Extra     int64   `json:"extra"`
	Different int64   `json:"different"`
	Repeated  int64   `json:"repeated,omitempty"`
	// Foreign and Merged count those of the extra and the missing rows that have these faults.
	Foreign int64 `json:"foreign,omitempty"`
	Merged  int64 `json:"merged,omitempty"`
	// InDoubt counts, by fault, those of the differing rows that the causes in Doubts can explain.
	InDoubt map[Fault]int64 `json:"in_doubt,omitempty"`
	Doubts  []string        `json:"in_doubt_because,omitempty"`
	// Equal counts the rows of a table that are as expected.
	Equal int64 `json:"equal,omitempty"`
	// Changing counts the rows that were left out, because a newer result is on its way to them.
	Changing int64     `json:"changing,omitempty"`
	Examples []Example `json:"examples,omitempty"`
	// Unchecked says why some or all rows were not compared.
	Unchecked []string `json:"not_checked_because,omitempty"`
	// Notes help to interpret the differences.
	Notes []string `json:"notes,omitempty"`
	// Repair is nil unless a table was also repaired.
	Repair *Repair `json:"repair,omitempty"`
}

// Repair counts what was done to the differing rows of a table.
type Repair struct {
	Written int64 `json:"written"`
	Deleted int64 `json:"deleted"`
	// Refused counts the rows that the table has not taken. FirstRefusal is the reason for one.
	Refused      int64  `json:"refused,omitempty"`
	FirstRefusal string `json:"first_refusal,omitempty"`
	// Altered counts the rows that the table has taken, and that differ again when they are read back.
	// They count as neither written nor deleted. FirstAlteration describes one, and the likely cause.
	Altered         int64  `json:"altered,omitempty"`
	FirstAlteration string `json:"first_alteration,omitempty"`
}

// Label names the output in a sentence, as in "topic totals".
func (o *Output) Label() string { return string(o.Kind) + " " + o.Name }

// Amount counts the rows or records of the output in a sentence, as in "1 row is" or "2 records are".
func (o *Output) Amount(n int64) string {
	noun := "row"
	if o.Appended {
		noun = "record"
	}
	if n == 1 {
		return "1 " + noun + " is"
	}
	return fmt.Sprintf("%d %ss are", n, noun)
}

// Differing returns the number of rows with any fault, including those in doubt.
func (o *Output) Differing() int64 { return o.Missing + o.Extra + o.Different + o.Repeated }

// Repairable reports whether a repair would change a row that is not in doubt.
func (o *Output) Repairable() bool { return !o.Appended && o.Wrong(Missing, Extra, Different) > 0 }

// Count adds a row with a fault, and reports whether that row should also become an example.
func (o *Output) Count(f Fault) (isExample bool) {
	switch f {
	case Missing:
		o.Missing++
	case Different:
		o.Different++
	case Extra:
		o.Extra++
	case Repeated:
		o.Repeated++
	case Foreign:
		o.Extra++
		o.Foreign++
	case Merged:
		o.Missing++
		o.Merged++
	}
	return o.countOf(f) <= ExamplesPerFault
}

// countOf returns the number of rows with exactly the fault f.
func (o *Output) countOf(f Fault) int64 {
	switch f {
	case Missing:
		return o.Missing - o.Merged
	case Extra:
		return o.Extra - o.Foreign
	case Repeated:
		return o.Repeated
	case Foreign:
		return o.Foreign
	case Merged:
		return o.Merged
	}
	return o.Different
}

// Skip adds a reason why rows were not compared.
func (o *Output) Skip(format string, args ...any) {
	if reason := fmt.Sprintf(format, args...); !slices.Contains(o.Unchecked, reason) {
		o.Unchecked = append(o.Unchecked, reason)
	}
}

// DropForeign removes the rows with the fault Foreign from the differences.
func (o *Output) DropForeign() {
	o.Extra -= o.Foreign
	o.Foreign = 0
	delete(o.InDoubt, Foreign)
	if len(o.InDoubt) == 0 {
		o.Doubts = nil
	}
	o.Examples = slices.DeleteFunc(o.Examples, func(e Example) bool { return e.Fault == Foreign })
}

// Report is the outcome of one run of weir verify.
type Report struct {
	Job string `json:"job"`
	// Began is the start of the run. The comparisons show the outputs at that time or later.
	Began time.Time `json:"began"`
	// TablesOnly is true if only tables were compared with their topics.
	TablesOnly bool `json:"tables_only"`
	// Since, unless it is zero, is the time from which the results were compared.
	Since time.Time `json:"since,omitzero"`
	// IgnoresForeign is true if the rows with the fault Foreign were dropped.
	IgnoresForeign bool     `json:"-"`
	Verdict        Verdict  `json:"verdict"`
	Outputs        []Output `json:"outputs"`
	// RepairCommand repairs the differences. It is empty if a repair would change nothing.
	RepairCommand string `json:"repair_command,omitempty"`
	// RepairRisks describes the risks that RepairCommand accepts.
	RepairRisks []string `json:"repair_risks,omitempty"`
}

// Conclude sets the verdicts of the outputs and of the report. A report without outputs is Unchecked.
func (r *Report) Conclude() {
	for i := range r.Outputs {
		switch o := &r.Outputs[i]; {
		case o.Wrong(allFaults...) > 0:
			o.Verdict = Differs
		case o.Differing() > 0:
			o.Verdict = InDoubt
		case len(o.Unchecked) > 0:
			o.Verdict = Unchecked
		default:
			o.Verdict = Right
		}
	}

	switch {
	case len(r.Labels(Differs)) > 0:
		r.Verdict = Differs
	case len(r.Labels(InDoubt)) > 0:
		r.Verdict = InDoubt
	case len(r.Labels(Unchecked)) > 0, len(r.Outputs) == 0:
		r.Verdict = Unchecked
	default:
		r.Verdict = Right
	}
}

// Labels names the outputs with a verdict.
func (r *Report) Labels(v Verdict) (labels []string) {
	for i := range r.Outputs {
		if o := &r.Outputs[i]; o.Verdict == v {
			labels = append(labels, o.Label())
		}
	}
	return labels
}
