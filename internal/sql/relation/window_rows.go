package relation

import (
	"github.com/weirstream/weir/internal/sql/eventtime"
	"github.com/weirstream/weir/internal/sql/expr"
)

// WindowRows emits each row when its window closes, with the bounds of that window. It stores all rows
// of the open windows, so a stream uses it only for sessions that a Group cannot compute.
type WindowRows struct {
	// Where is the condition that a row of the input must meet. It may be nil.
	Where *expr.Expr
	// Rows has the partition of a session as its Key.
	Rows *Side
	// Retime reads the carried fields of a stream, and may be nil.
	Retime *eventtime.Retime
	Window *eventtime.Window
	// Table is nil for a stream.
	Table *TableWindows
}

// A window over rows that change first becomes a stream: the rows that the table has in each window
// when that closes. The rest of the query reads them as it reads the results of any closed window.

// TableWindows completes WindowRows for an input whose rows change.
type TableWindows struct {
	// Time reads the time of a row from the carried fields.
	Time *expr.Expr
	// Wait is how many milliseconds after its end a window still takes changes.
	Wait int64
}
