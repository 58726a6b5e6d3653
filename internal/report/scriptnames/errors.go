package scriptnames

import (
	"errors"
	"regexp"

	"github.com/weirstream/weir/internal/report/columnerror"
)

// hashedField matches the name of a field that the compiler has made from a hash.
var hashedField = regexp.MustCompile(`^\w+\$[0-9a-f]{12}(\$\w+)*$`)

// Failure returns the error of a step for the header weir.error of a dead letter. If the error
// names a field whose name is a hash, the result names the script's column instead. Other fields
// keep their names, because weir dlq list groups dead letters under an ID that is a hash of the
// error text, and another name would change that ID.
func (n *Names) Failure(step string, err error) error {
	field, cause := columnerror.Split(err)
	if n == nil || !hashedField.MatchString(field) {
		return err
	}
	return columnerror.Wrap(n.Column(step, field), cause)
}

// Explain returns the error of a step for a message. Unlike Failure, it replaces the name of any
// field that the step computes by the script's column. It also replaces ErrKeylessRow, whose advice
// is for pipeline files, by an error with advice for SQL.
func (n *Names) Explain(step string, err error) error {
	if errors.Is(err, ErrKeylessRow) && n.Of(step).Line > 0 {
		return keylessRowError{}
	}
	field, cause := columnerror.Split(err)
	if origin, known := n.Of(step).Fields[field]; known {
		return columnerror.Join(origin.Column, cause)
	}
	return n.Failure(step, err)
}

// Refusal is an error that keeps an edited job from starting, because the checkpoint has records
// that still wait for one step. The interface lets a caller that knows the script rename that step
// in the message.
type Refusal interface {
	error
	// Step returns the name of that step.
	Step() string
	// Worded returns the same error with other words for the step.
	Worded(StepWords) error
}

// StepWords are the words for a step in a Refusal. If a field is empty, the message uses the step's
// own name there.
type StepWords struct {
	// Subject names the step in a sentence, and DropName as the value of --drop-state.
	Subject, DropName string
}
