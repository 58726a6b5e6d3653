package scriptnames

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/report/columnerror"
)

// Location is the place in a script at which a record has failed. It is zero if no script defines
// the failing step.
type Location struct {
	// View is a view or a table.
	View string `json:"view,omitempty"`
	// Column is empty if the error belongs to no single column.
	Column string `json:"column,omitempty"`
	Line   int    `json:"line,omitempty"`
}

// String returns a text such as "totals (column share, line 12)", or "" for the zero Location.
func (l Location) String() string {
	if l.View == "" {
		return ""
	}
	return l.View + " (" + l.WithinView() + ")"
}

// WithinView returns a text such as "column share, line 12".
func (l Location) WithinView() string {
	if l.Column == "" {
		return fmt.Sprint("line ", l.Line)
	}
	return fmt.Sprintf("column %s, line %d", l.Column, l.Line)
}

// Locate returns the place in the script at which step has failed with the error cause. If cause is
// nil, it returns the location of the step itself.
//
// The column is the one that the step was computing. If the step was evaluating a condition or a
// key, which are not columns, it is the input column that the step could not read.
func (n *Names) Locate(step string, cause error) Location {
	item := n.Of(step)
	if item.Line == 0 {
		return Location{}
	}

	at := Location{View: item.View, Line: item.Line}
	read, isRead := errors.AsType[*columnerror.ReadError](cause)
	if isRead {
		at.Column = n.Terms(step).Column(read.Field)
	}

	computed, isComputed := errors.AsType[*columnerror.Error](cause)
	// If the read error wraps the column error, the latter names a member of the ROW that was being
	// read, and not a column that the step computes.
	if !isComputed || isRead && errors.Is(read, computed) {
		return at
	}
	if origin, known := item.Fields[computed.Column]; known {
		at.Column, at.Line = cmp.Or(origin.Column, at.Column), origin.Line
	}
	return at
}
