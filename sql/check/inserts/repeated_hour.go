package inserts

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/relation"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// checkRepeatedHour reports a PRIMARY KEY that has a window bound in local time, and no column with
// the instant. When the clocks go back, two windows have the same local bounds, and the second
// would replace the first. That is an error if the key has the window_start or window_end of a
// GROUP BY as it is. A key that is computed from such a bound gets only a warning, because it may be
// unique anyway, or coarser on purpose.
func checkRepeatedHour(b *bind.Binder, at syntax.Pos, t *tabledef.Table, assigned []relation.Column) {
	// repeats is true if a column of the key is computed from a local window bound. certain is true
	// if that column is the bound itself, in a zone that still changes its clocks, and its timing was
	// not merely inferred through a step such as a union (Timing.Inferred).
	// instant is true if the key has a TIMESTAMP_LTZ, which may tell the two windows apart. One
	// that is tied to the event time, such as window_time, settles the question.
	var repeats, certain, instant bool
	for _, i := range t.KeyIndexes {
		switch c := assigned[i]; {
		case c.Repeats:
			repeats = true
			if clocks := c.Timing.Local; clocks != nil && c.Timing.Lag.Width() == 0 && clocks.KeepChanging() {
				certain = certain || !c.Timing.Inferred
			}
		case c.Value.Type.Kind == types.TimestampLTZ && t.Columns[i].Type.Kind == types.TimestampLTZ:
			instant = true
			if c.Timing.Known {
				return
			}
		}
	}
	report := b.Warnf
	if certain {
		report = b.Errorf
	}
	// Any instant in the key suppresses the warning. After a regular join its timing is unknown, so
	// it may well be window_time.
	if certain || repeats && !instant {
		report(at, "when the clocks in %s go back, two windows have the same local bounds, and the second may replace "+
			"the first in %s; add window_time to the PRIMARY KEY, as a TIMESTAMP_LTZ(3)", string(b.Zone), t.Name)
	}
}
