package decision

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/topology/verb"
)

// A Change is one line in the output of weir plan --against, and one element of its JSON:
//
//	total: incompatible, its state is keyed by shop, but the key is now city
//
// That line has the Operator, the Fate and the Reason. A program must base its decisions on the
// flags, such as Loses, and never on the text of Reason.

// Change says what becomes of an operator, or of one field of its state.
type Change struct {
	Operator string    `json:"operator"`
	Field    string    `json:"field,omitempty"`
	Fate     verb.Fate `json:"fate"`
	Reason   string    `json:"reason"`
	// Loses is true if the change discards state.
	Loses bool `json:"loses_state"`
	// Warning is true if the job starts, but its results may surprise, as when records will be
	// late. A warning with a Field is about the stored entries of the operator.
	Warning bool `json:"warning,omitempty"`
	// Nulls is true if the pipeline reads Field from stored rows that lack it. The start then needs
	// --accept-nulls.
	Nulls bool `json:"reads_nulls,omitempty"`
	// Partial is true if Nulls is set because an added aggregate lacks the earlier records, which the
	// stored aggregates include. Reason then tells the effect and the remedy.
	Partial bool `json:"partial,omitempty"`
	// Rekeys is true if the sink Operator gives its rows other keys, and nothing deletes the former
	// ones from its topic.
	Rekeys bool `json:"rekeys,omitempty"`
	// FormerKeys is true if the loss is that the topic of the sink Operator keeps the keys of its former
	// input. That does not depend on the entries of the step that has this change.
	FormerKeys bool `json:"-"`
	// Collateral is true if the operator loses its state only because of another operator. A table
	// and all its readers start empty together, so one reader whose state does not fit can cost the
	// others their state too.
	Collateral bool `json:"collateral,omitempty"`
	// Unchanged is true if the step is as it was, and Reason has no remark.
	Unchanged bool `json:"unchanged,omitempty"`
	// Stateless is true if the step neither has nor had state.
	Stateless bool `json:"stateless,omitempty"`
	// Column is the expression that Field stands for, if the compiler has generated that name.
	Column string `json:"column,omitempty"`
}

// String formats the change for messages.
func (c Change) String() string {
	name := c.Operator
	if c.Field != "" {
		name += "." + cmp.Or(c.Column, c.Field)
	}
	return fmt.Sprintf("%s: %s, %s", name, c.Fate, c.Reason)
}
