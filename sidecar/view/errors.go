package view

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/report/nearest"
)

// ErrTooLarge means that the entries of one key exceed the limit of a lookup.
var ErrTooLarge = errors.New("too much state for one lookup")

// ErrBackfilling means that the state of an operator is only partly computed.
var ErrBackfilling = errors.New("its recomputation is unfinished; weir status shows the progress")

// OperatorError means that the checkpoint or savepoint has no state for an operator.
type OperatorError struct {
	Operator string
	// Stateless is true if the operator exists, but keeps no state.
	Stateless bool
	// Known are the operators that keep state.
	Known []string
	From  Origin
	// views replaces Known in the message for a SQL job.
	views []string
}

// Error suggests the nearest name, or else lists the operators with state.
func (e *OperatorError) Error() string {
	// The name is among the SQL views with state, and still the lookup by key found no operator for
	// it. Its only state is then a buffer of records, which only a dump reads.
	if slices.Contains(e.views, e.Operator) {
		return e.Operator + " keeps only records that wait for the watermark; weir state dump shows them"
	}
	if e.views != nil {
		return fmt.Sprintf("%s has no state of %q; these views and tables keep state: %s",
			e.From, e.Operator, strings.Join(e.views, ", "))
	}
	if e.Stateless {
		return fmt.Sprintf("operator %s keeps no state%s", e.Operator, e.others())
	}
	hint := nearest.Hint(e.Operator, e.Known)
	if hint == "" {
		hint = e.others()
	}
	return fmt.Sprintf("%s has no state of an operator %q%s", e.From, e.Operator, hint)
}

func (e *OperatorError) others() string {
	if len(e.Known) == 0 {
		return "; no operator of the pipeline keeps any"
	}
	return "; those that do are " + strings.Join(e.Known, ", ")
}

// KeyError means that a text is not a valid key for an operator.
type KeyError struct {
	// KeyedBy is the expression of the keys.
	Operator, KeyedBy string
	Cause             error
	// view replaces Operator in the message for a SQL job.
	view string
}

// Error names the expression that the keys come from.
func (e *KeyError) Error() string {
	return fmt.Sprintf("%s is keyed by %s: %v", cmp.Or(e.view, "operator "+e.Operator), e.KeyedBy, e.Cause)
}

// Unwrap returns the cause.
func (e *KeyError) Unwrap() error { return e.Cause }

// AbsentError means that an operator has no state for a key.
type AbsentError struct {
	Operator, Key string
	From          Origin
	// buffer is the stage in which the operator's records wait, if it has one.
	buffer string
	// columns lists the columns of the key in a SQL job, and is empty otherwise.
	columns string
	// ofView is true if Operator is a view.
	ofView bool
}

// Error names the checkpoint or savepoint.
func (e *AbsentError) Error() string {
	text := fmt.Sprintf("%s keeps nothing for key %q in %s", e.Operator, e.Key, e.From)
	if e.columns != "" {
		text += "; its key is " + e.columns
	} else if !e.ofView {
		text = "operator " + text
	}
	if e.buffer != "" && e.ofView {
		text += "; weir state dump shows the records that wait for the watermark"
	} else if e.buffer != "" {
		text += "; records that wait for the watermark are in " + e.buffer
	}
	return text
}

// String names the checkpoint or savepoint for people.
func (o Origin) String() string {
	if o.Savepoint != "" {
		return fmt.Sprintf("savepoint %s of checkpoint %d", o.Savepoint, o.Checkpoint)
	}
	return fmt.Sprintf("checkpoint %d", o.Checkpoint)
}
