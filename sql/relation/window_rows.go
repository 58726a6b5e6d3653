package relation

import (
	"github.com/weirstream/weir/sql/eventtime"
	"github.com/weirstream/weir/sql/expr"
)

// WindowRows emits each row when its window closes, with the bounds of that window. It stores all
// rows of the open windows, so for a stream it is used only for sessions that a Group (a GROUP BY)
// cannot compute.
type WindowRows struct {
	// Where is the condition that a row of the input must meet. It may be nil.
	Where *expr.Expr
	// Rows is the input, with the columns that are stored. For a session, its Key is PARTITION BY.
	Rows *Side
	// Retime makes the time argument of the window the event time. It reads the stored columns of
	// Rows. It is nil for a table, and if that argument is the event time already.
	Retime *eventtime.Retime
	Window *eventtime.Window
	// Table is nil if the input is a stream.
	Table *TableWindows
}

// If the input is a table, its rows can still change while a window is open. WindowRows emits the
// rows that the table has in the window when it closes, so its output is a stream. The rest of the
// query reads that stream like the results of any closed window.

// TableWindows has the further settings of a WindowRows whose input is a table.
type TableWindows struct {
	// Time computes the time of a row from the stored columns of WindowRows.Rows.
	Time *expr.Expr
	// Wait is how many milliseconds after its end a window still takes changes.
	Wait int64
	// OnProcTime is true if Time stands for PROCTIME().
	OnProcTime bool
}
