package failure

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
)

// StateLossError means that the pipeline cannot keep all stored state.
type StateLossError struct {
	// From is the checkpoint or savepoint that has the state.
	From string
	// Operators lists the operators that would lose some or all of their state. A removed operator
	// is listed under the name that it has in the stored state. Changes describes each loss and its
	// reason.
	Operators []string
	Changes   []topology.Change
	// keys names those of Operators that would lose their state only because their key expression
	// has changed. The names are spelled as --same-keys expects them.
	keys []string
	// resuming is set if one of Operators is a table that would start empty. It names the sources
	// and operators upstream of that table which resume from their checkpointed position, and so
	// would never send the table's earlier rows again.
	resuming []string
	// Remedy tells the user how to avoid a loss, or is empty. It is the first such advice that any
	// of Operators has.
	Remedy string
	// Edit is the ID of the edit.
	Edit string
	// dropNames are the names in --drop-state for Operators.
	dropNames []string
	// names translates operators and fields into the names of the SQL script. It is nil without
	// one.
	names *scriptnames.Names
}

// NewStateLoss returns an error without losses. names is nil for a job without a script.
func NewStateLoss(from string, names *scriptnames.Names) *StateLossError {
	return &StateLossError{From: from, names: names}
}

// Error names what would be lost, and what else can be done.
func (e *StateLossError) Error() string {
	return e.what() + ". Undo the change, or " + cmp.Or(e.Rebuild(), e.afterRemedy("drop that state")) + e.keep()
}

// afterRemedy returns alternative, preceded by Remedy if there is one.
func (e *StateLossError) afterRemedy(alternative string) string {
	if e.Remedy == "" {
		return alternative
	}
	return e.Remedy + "; or " + alternative
}

// Rebuild says how to read the input of a table again. It is empty unless a table would lose its rows,
// which dropping the state does not bring back.
func (e *StateLossError) Rebuild() string {
	if len(e.resuming) == 0 {
		return ""
	}
	if e.Remedy != "" {
		return "run weir rebuild, which reads the input again. Without a rebuild, " + e.Remedy
	}
	return fmt.Sprintf("rebuild the table from its input: replace %s by a copy with a new name, and keep the original "+
		"only for other operators that read it", strings.Join(e.resuming, " and "))
}

// what names the state that would be lost. A collateral loss is one that only follows from the loss
// of another table. It is named only once the other losses are accepted.
func (e *StateLossError) what() string {
	hasCause := slices.ContainsFunc(e.Changes, func(c topology.Change) bool { return !c.Collateral })

	var changes []string
	told := map[[2]string]bool{}
	for _, c := range e.Changes {
		subject := [2]string{stepname.Owner(c.Operator), c.Field}
		switch {
		case c.Collateral && hasCause:
		case e.names == nil:
			changes = append(changes, c.String())
		case !told[subject]: // a script does not tell the stages of an operator apart
			told[subject] = true
			changes = appendNew(changes, e.inScript(c))
		}
	}
	return fmt.Sprintf("%s has state that the pipeline would drop: %s", e.From, strings.Join(changes, "; "))
}

// inScript describes c with the names that the SQL script uses.
func (e *StateLossError) inScript(c topology.Change) string {
	subject := e.names.Step(c.Operator)
	if c.Field != "" {
		subject = "column " + e.names.Column(c.Operator, cmp.Or(c.Column, c.Field)) + " in " + subject
	}
	return fmt.Sprintf("%s: %s, %s", subject, c.Fate, c.Reason)
}

func appendNew(list []string, element string) []string {
	if slices.Contains(list, element) {
		return list
	}
	return append(list, element)
}

// keep returns the advice on --same-keys, or "" if it does not apply.
func (e *StateLossError) keep() string {
	if len(e.keys) == 0 {
		return ""
	}
	return fmt.Sprintf("; if the new expression yields the same keys, --same-keys=%s keeps it",
		consent.Values(e.keys, e.Edit))
}

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *StateLossError) OperatorDecides() bool { return true }

// Option returns the option of weir run that drops the state. It is empty if a table would lose its
// rows, because the job would then run with an incomplete table. Rebuild has the advice for that case.
func (e *StateLossError) Option() string {
	if len(e.resuming) > 0 {
		return ""
	}
	if e.names != nil {
		return "--drop-state=" + consent.Values(e.dropNames, e.Edit)
	}
	return "--drop-state=" + consent.Values(e.Operators, e.Edit)
}

// AddLoss adds to e the state that one operator would lose. t describes how the stored state of
// that operator maps to the new pipeline. dropName is the operator's value of --drop-state.
func AddLoss(e *StateLossError, t *topology.Transition, dropName string) {
	e.dropNames = appendNew(e.dropNames, dropName)
	lost := t.Losses()
	e.Remedy = cmp.Or(e.Remedy, t.Remedy)
	e.Operators, e.Changes = append(e.Operators, t.Name()), append(e.Changes, lost...)
	for _, name := range t.Resuming {
		e.resuming = appendNew(e.resuming, e.names.View(name))
	}
	if t.KeyChanged {
		e.keys = appendNew(e.keys, e.names.Flag(t.Name()))
	}
}

// StateValueError says that a value in the state does not fit the new type of its field.
type StateValueError struct{ Cause error }

// Error names the field, the key and the types.
func (e *StateValueError) Error() string {
	return fmt.Sprintf("%v: undo the type change, or rename the field and drop its state", e.Cause)
}

// Unwrap returns the cause.
func (e *StateValueError) Unwrap() error { return e.Cause }

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *StateValueError) OperatorDecides() bool { return true }

// PlanError says that no execution plan can be made from the pipeline, its current topics and its
// stored state.
type PlanError struct{ Cause error }

// Error is the text of the cause, which the planner words for a person.
func (e *PlanError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *PlanError) Unwrap() error { return e.Cause }

// OperatorDecides reports that a restart cannot fix the error: an administrator must act.
func (e *PlanError) OperatorDecides() bool { return true }
