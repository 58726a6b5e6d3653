package connector

import (
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sql/syntax"
)

// readWindows takes the settings of the windows that store their rows, and not only aggregates.
// They are the time for which a window over changing rows waits for changes, and the limits for the
// rows of sessions.
func (s *Session) readWindows(o *options, report *syntax.Report) {
	if option, ok := o.take("weir.window_rows.wait"); ok {
		wait, err := duration.Parse(Duration(option, report))
		if err != nil {
			report.Errorf(option.Pos, "the value of '%s' is too long, expected one such as '10 min'", option.Key)
		}
		s.WindowWait = &wait
	}

	for _, key := range []string{"max_rows", "max_bytes"} {
		if limit, ok := o.take("weir.sessions." + key); ok {
			s.SessionLimits = append(s.SessionLimits, setting(limit, key))
		}
	}
}
