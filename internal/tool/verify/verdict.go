package verify

import (
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
)

// Verdict counts what was found.
type Verdict struct {
	// Input is the number of records in the input topic. Valid counts the views among them that must
	// have effects, and Poison the records that are no views.
	Input, Valid, Poison int64
	// Effects is the number of effects seen in all branches, each counted once. Expected is the
	// number that there must be: Valid for each branch with views or totals, plus Poison if the job
	// has dead letters.
	Effects, Expected int64
	// Lost effects never came. Duplicated ones came again, Disordered ones out of their key's order.
	Lost, Duplicated, Disordered int64
	// Skipped counts the lost effects whose view is before the ledger's committed position. The
	// other lost effects may still arrive.
	Skipped int64
	// Invented effects belong to no input. Wrong ones have another content than the fold over the input.
	Invented, Wrong int64
	// Torn views have their effects in more than one transaction; Unwitnessed transactions have no
	// record in the ledger, and Reordered ones come in another order in some partition than in the
	// ledger.
	Torn, Unwitnessed, Reordered int64
	// Contradicted counts the witnesses that disagree with the results of their transaction, for
	// example about the input offsets, or that do not continue from the previous witness.
	Contradicted int64
	// Transactions is the number of transactions seen.
	Transactions int64
	// LongestOpen is the longest time for which a last stable offset was stuck below the high
	// watermark.
	LongestOpen time.Duration
	// Examples describe the first few findings.
	Examples []string
}

// OK says whether every effect is there once, in order and right. A check without input proves nothing.
func (v Verdict) OK() bool {
	return v.Input > 0 && v.Lost+v.Duplicated+v.Disordered+v.Invented+v.Wrong+v.Torn+v.Unwitnessed+v.Reordered+
		v.Contradicted == 0 && v.Effects == v.Expected
}

// Unfinished reports whether the only problem is missing effects that may still arrive.
func (v Verdict) Unfinished() bool {
	// Pretend that the effects which may still arrive have arrived, and test whether all is OK
	// then.
	late := v.Lost - v.Skipped
	v.Lost, v.Effects = v.Skipped, v.Effects+late
	return late > 0 && v.OK()
}

// String returns a summary line, followed by the examples. The line always has the lost, duplicated
// and disordered effects, and has the other kinds of findings only if they occurred.
func (v Verdict) String() string {
	var b strings.Builder
	word := "exactly once"
	if !v.OK() {
		word = "NOT exactly once"
	}
	fmt.Fprintf(&b, "%s: %d records in, %d effects seen of %d expected, %d lost, %d duplicated, %d out of order",
		word, v.Input, v.Effects, v.Expected, v.Lost, v.Duplicated, v.Disordered)
	for _, f := range []struct {
		n    int64
		what string
	}{
		{v.Invented, "from no input"}, {v.Wrong, "with a wrong value"}, {v.Torn, "views torn between transactions"},
		{v.Unwitnessed, "transactions without a witness"}, {v.Reordered, "transactions out of order"},
		{v.Contradicted, "witnesses that contradict the results"},
	} {
		if f.n > 0 {
			fmt.Fprintf(&b, ", %d %s", f.n, f.what)
		}
	}
	fmt.Fprintf(&b, "; %d transactions, the longest open for %v",
		v.Transactions, duration.Format(v.LongestOpen.Round(time.Millisecond)))
	for _, e := range v.Examples {
		b.WriteString("\n  " + e)
	}
	return b.String()
}

// maxExamples bounds Verdict.Examples.
const maxExamples = 10

// find records a finding. It increments count, which is a field of v, and keeps the first few
// descriptions.
func (v *Verdict) find(count *int64, format string, args ...any) {
	*count++
	if len(v.Examples) < maxExamples {
		v.Examples = append(v.Examples, fmt.Sprintf(format, args...))
	}
}

// Totals returns, by key, the expected totals of the branch ByUser or ByPage for all input read so
// far. Once no effect is outstanding, the job's own state must hold the same totals.
func (c *Checker) Totals(b Branch) map[string]Total {
	totals := map[string]Total{}
	if b == ByPage {
		for page, r := range c.verifier.pages {
			totals[page] = Total{Views: r.views, Time: r.time}
		}
		return totals
	}
	for name, u := range c.verifier.users {
		if u.running.views > 0 {
			totals[name] = Total{Views: u.running.views, Time: u.running.time}
		}
	}
	return totals
}
