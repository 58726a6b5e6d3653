package failure

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
)

// NullsError means that the pipeline reads fields that stored rows lack.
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
	var fields []string
	for _, c := range e.Changes {
		fields = appendNew(fields, e.names.Column(c.Operator, c.Field)+" in "+e.names.Step(c.Operator))
	}
	return fmt.Sprintf("%s has stored rows without a value for a field that is new, changed or newly read: %s. "+
		"Undo the change, or accept null for those rows", e.From, strings.Join(fields, ", "))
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
