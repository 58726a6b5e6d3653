package views

import (
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/connect/viewrows"
	"github.com/weirstream/weir/topology/internal/runtime/window"
)

// A view of hourly counts gains rows forever. With view: {retention: 2h}, it drops the rows whose
// time is more than two hours old. The topic keeps them. This file checks that setting, and finds
// the columns that give a row its time.

const minRetention, maxRetention = time.Second, 36500 * 24 * time.Hour

// retentionOf returns the retention of the view of k. The zero value keeps all rows.
func retentionOf(k *dag.SinkNode, l *viewrows.Layout) viewdef.Retention {
	period, err := duration.Parse(k.Served.Get("retention").Text)
	if err != nil { // the key is absent, or Check reports it
		return viewdef.Retention{}
	}
	return viewdef.Retention{Period: period, Columns: timeColumns(l)}
}

// timeColumns returns the columns that give a row its time, which is the latest of their values.
// They are the window bounds, timestamps and dates in the key. The result is nil if the key has
// none. Otherwise window_end counts even if only the value has it, so that a window ages from its
// end.
func timeColumns(l *viewrows.Layout) (names []string) {
	for _, c := range l.Key {
		isBound := c.Name == window.StartColumn || c.Name == window.EndColumn
		if isBound || c.Kind == viewdef.Timestamp || strings.HasPrefix(c.Type, "DATE") {
			names = append(names, c.Name)
		}
	}
	if names != nil && !slices.Contains(names, window.EndColumn) && viewdef.IndexOf(l.Columns, window.EndColumn) >= 0 {
		names = append(names, window.EndColumn)
	}
	return names
}

// retention reports a period that is invalid or out of range, and a key without a time.
func (c *checker) retention(path string, k *dag.SinkNode) {
	arg := k.Served.Get("retention")
	if !arg.Given() {
		return
	}
	text, l := arg.Text, layoutOf(c.graph, k)
	switch period, err := duration.Parse(text); {
	case err != nil:
		c.errorf(path, "%v", err)
	case period < minRetention || period > maxRetention:
		c.errorf(path, "is %s, expected %s to %s; remove it to keep all rows",
			text, duration.Format(minRetention), duration.Format(maxRetention))
	case timeColumns(l) == nil:
		c.errorf(path, "needs a time in the key of the view, which is (%s); add window_start, window_end, "+
			"a timestamp or a date to the key", strings.Join(viewdef.NamesOf(l.Key), ", "))
	}
}
