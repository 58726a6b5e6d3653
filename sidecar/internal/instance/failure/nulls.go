package failure

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
)

// NullsError means that the pipeline reads fields that stored rows lack, or adds an aggregate that
// lacks the records of the stored ones.
type NullsError struct {
	// From is the checkpoint or savepoint that has the rows.
	From string
	// Changes has one element for each field, grouped by operator.
	Changes []topology.Change
	// names translates operators and fields into the names that the job's SQL script uses.
	names *scriptnames.Names
	// Edit is the ID of the edit.
	Edit string
}

// NewNulls returns a NullsError to which the caller adds the Changes. g is the pipeline that is
// starting.
func NewNulls(from string, g *topology.Graph) *NullsError {
	return &NullsError{From: from, names: topology.ScriptNames(g)}
}

// Error names the fields and the ways to continue.
func (e *NullsError) Error() string {
	var fields, partial, problems []string
	for _, c := range e.Changes {
		if c.Partial {
			partial = appendNew(partial, "in "+e.names.Step(c.Operator)+", "+c.Reason)
		} else {
			fields = appendNew(fields, e.names.Column(c.Operator, c.Field)+" in "+e.names.Step(c.Operator))
		}
	}

	var accepted []string
	if fields != nil {
		accepted = append(accepted, "null for those rows")
		problems = append(problems,
			"stored rows without a value for a field that is new, changed or newly read: "+strings.Join(fields, ", "))
	}
	if partial != nil {
		accepted = append(accepted, "the partial values")
		problems = append(problems, "the state of records that an added aggregate would lack: "+strings.Join(partial, "; "))
	}
	return fmt.Sprintf("%s has %s. Undo the change, or accept %s",
		e.From, strings.Join(problems, ". It also has "), strings.Join(accepted, " and "))
}

// Summary returns the cause in a few words, for a reader who has seen the list of changes.
func (e *NullsError) Summary() string {
	if slices.ContainsFunc(e.Changes, func(c topology.Change) bool { return !c.Partial }) {
		return "stored rows lack a field that it reads"
	}
	return "an added aggregate would lack the earlier records"
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *NullsError) OperatorDecides() bool { return true }

// Option returns the option of weir run that accepts the nulls.
func (e *NullsError) Option() string {
	var operators []string
	for _, c := range e.Changes {
		operators = appendNew(operators, e.names.Flag(c.Operator))
	}
	return "--accept-nulls=" + consent.Values(operators, e.Edit)
}
