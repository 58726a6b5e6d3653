package accumulate

import (
	"fmt"
	"strings"
)

// An edit can add an aggregate, or change its argument, while the operator has state. The result of
// a stored group then mixes two periods: a new count() beside an old sum(amount) covers only the
// records since the edit. This file has the warnings that the plan shows for that.

// Incomplete returns the warning for an accumulator that starts empty in stored groups. where names
// those groups, as in "in the open windows".
func (f Field) Incomplete(where string) string {
	return fmt.Sprintf("%s, %s covers only the records from now on, so a value that combines it with an older "+
		"aggregate mixes two periods%s", where, f.label(), reprocess)
}

// Mixed returns the warning for a field that continues the accumulator of the stored field was,
// although its argument has changed. It returns "" if only the spaces differ.
func (f Field) Mixed(was Field, where string) string {
	if f.SameCall(was) {
		return ""
	}
	return fmt.Sprintf("%s, %s also includes %s of the earlier records%s", where, f.label(), was, reprocess)
}

const reprocess = "; to avoid that, reprocess the input with weir rebuild"

// label names the call and the field that has it.
func (f Field) label() string {
	if f.UsedBy != "" {
		return fmt.Sprintf("%s in %s", f, f.UsedBy)
	}
	if strings.Contains(f.Name, "$") { // the compiler of SQL has generated the name
		return f.String()
	}
	return fmt.Sprintf("%s = %s", f.Name, f)
}
