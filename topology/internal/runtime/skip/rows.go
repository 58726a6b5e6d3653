package skip

import (
	"encoding/json"
	"fmt"
	"strings"
)

// A join can save state by not storing rows that cannot affect its results. After an edit, the new
// query may need those rows. So each checkpoint describes what the join has left out, and this file
// has that description.

// Version is the value of Rows.Version that this binary reads and writes.
const Version = 1

// Rows identifies the rows that a join does not store. Checkpoints store it as JSON. One of Unless,
// Best, Copies, Pairs and Updates is set.
type Rows struct {
	Version int `json:"version"`
	// Side is left or right.
	Side string `json:"side"`
	// Unless is a condition, and the join skips the rows that do not meet it. The text is in the
	// canonical form that checkpoints store for a sql("...") expression.
	Unless string `json:"unless,omitempty"`
	// Best describes rows that are skipped because they cannot have the best value of their window;
	// see Beaten.
	Best *Best `json:"best,omitempty"`
	// Copies is set for a lookup that would otherwise copy its whole table to each subtask. Such a
	// lookup stores each row under a key instead, and Copies lists the equalities of its condition
	// that give this key. It is a pointer, so that Rows stays comparable.
	Copies *[]string `json:"copies,omitempty"`
	// InLanes is set only together with Copies. It is true if the rows are still copied to several
	// subtasks. Each copy is stored under a lane, which is a fixed key that belongs to one subtask.
	InLanes bool `json:"in_lanes,omitempty"`
	// Pairs is the condition of a filter after the join, which the join applies itself. Its stored
	// results then lack the pairs that fail the condition.
	Pairs string `json:"pairs,omitempty"`
	// Updates is a condition such as price > average, where average is from the right row and is
	// read nowhere else. When that row changes, the join emits only the pairs that begin or cease
	// to meet the condition. The other pairs keep an earlier version of their right row.
	Updates string `json:"updates,omitempty"`
}

// OfInput reports whether the join lacks rows of its input, and not only what it derives from them.
func (r *Rows) OfInput() bool { return r.Unless != "" || r.Best != nil }

// Best identifies the rows that are dropped because their window and group have a better value.
type Best struct {
	// Function is max or min, and Field is its argument. The rows that agree in Group compete
	// within each of Windows.
	Function string   `json:"function"`
	Field    string   `json:"field"`
	Group    []string `json:"group,omitempty"`
	Windows  Windows  `json:"windows"`
}

// SameTime returns windows of one millisecond, in which only rows with the same event time compete.
func SameTime() Windows { return Windows{Size: 1} }

// ID returns the stored form of r.
func (r *Rows) ID() string {
	text, _ := json.Marshal(r) // it has only strings and integers
	return string(text)
}

// Equal reports whether r, which may be nil, identifies the same rows as other.
func (r *Rows) Equal(other Rows) bool { return r != nil && r.ID() == other.ID() }

// String describes the rows for a message. Nothing stores or compares the result.
func (r *Rows) String() string {
	switch {
	case r.Copies != nil:
		return "the copies of its table for a lookup without " + strings.Join(*r.Copies, " and ")
	case r.Pairs != "":
		return "the pairs that fail " + r.Pairs
	case r.Updates != "":
		return "the new right values of the pairs that still meet " + r.Updates
	case r.Best == nil:
		return fmt.Sprintf("the %s rows that fail %s", r.Side, r.Unless)
	}

	window := "their window"
	if w := r.Best.Windows; w != SameTime() {
		window += fmt.Sprintf(" (size %dms, offset %dms, between %dms and %dms)", w.Size, w.Offset, w.Lower, w.Upper)
	}
	group := strings.Join(append([]string{window}, r.Best.Group...), " and ")
	return fmt.Sprintf("the %s rows whose %s cannot be the %s of %s", r.Side, r.Best.Field, r.Best.Function, group)
}
