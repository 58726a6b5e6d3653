package jobstatus

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/report/scriptnames"
)

// This file words the advice for a job from a SQL script. The usual advice names YAML keys of a
// pipeline file, which the author of a script has never seen.

// isSQL reports whether a script defines the job.
func (s *Status) isSQL() bool {
	return slices.ContainsFunc(s.Operators, func(o Operator) bool { return o.Place != "" })
}

// StepName returns the words for a step or an operator in a message: its view and its line, or else
// its own name.
func (s *Status) StepName(step string) string { return cmp.Or(s.LocationOf(step).String(), step) }

// LocationOf returns the view and the line of a step or an operator. They are zero outside a script.
func (s *Status) LocationOf(step string) scriptnames.Location {
	for _, o := range s.Operators {
		if o.Operator == step || o.Operator == stepname.Owner(step) {
			return o.Location
		}
	}
	return scriptnames.Location{}
}

// noticeSubject returns the name by which a notice's message refers to its step. That is StepName,
// plus the column whose expression has failed, if one is known. Several records may have failed in
// different columns, so the column is then given only as an example.
func noticeSubject(s *Status, n Notice) string {
	switch at := n.Location; {
	case at.View == "":
		return s.StepName(n.Node)
	case at.Column != "" && n.Count > 1:
		return at.View + " (for example " + at.WithinView() + ")"
	}
	return n.Location.String()
}

// worded returns the text for a pipeline file, or that for a script.
func (s *Status) worded(file, script string) string {
	if s.isSQL() {
		return script
	}
	return file
}

// timeSettings has the words that a message uses for the settings of a source's event time. The
// fields ahead, idle, follow, unit and disorder are names of settings. The field never is the value
// that turns the idle timeout off, and followClock is the setting that makes an idle partition
// follow the wall clock. The field seconds is the advice for event times that are given in seconds.
type timeSettings struct{ ahead, idle, never, follow, followClock, unit, seconds, disorder string }

// timeSettings returns the words for the source c: keys of a pipeline file, or the options of a
// table in a script.
func (s *Status) timeSettings(c *SourceClock) timeSettings {
	if key := c.timeKey(); !s.isSQL() {
		return timeSettings{
			ahead: key + ".ahead", idle: key + ".idle", never: "never", follow: key + ".follow",
			followClock: key + ".follow: clock",
			unit:        key + ".unit", seconds: "set " + key + ".unit to s", disorder: "disorder",
		}
	}
	of := " of the table " + subscription.SourceOf(c.Source)
	return timeSettings{
		ahead: "'weir.time.ahead'" + of, idle: "'scan.watermark.idle-timeout'" + of, never: "'0'",
		follow:      "'weir.time.follow'" + of,
		followClock: "'weir.time.follow' = 'clock'", unit: "the WATERMARK column" + of, seconds: convertSeconds,
		disorder: "WATERMARK delay",
	}
}

// partialWindows names the setting that makes a job write partial windows: those that were already
// open at the point where a source started to read. They are skipped by default.
func (s *Status) partialWindows() string {
	return s.worded("time.partial_windows: write on the source", "'weir.time.partial_windows' = 'write' on the table")
}

// longerWindows is the advice for changes of a table that come after their window has closed.
func (s *Status) longerWindows() string {
	return "To keep windows open for longer, raise " +
		s.worded("window_rows.wait.", "'weir.window_rows.wait' with SET.")
}

// emit names a value of the setting that decides when a sink writes.
func (s *Status) emit(value string) string {
	return s.worded("emit: "+value+" on the sink", "'weir.emit' = '"+value+"' on the output table")
}

const convertSeconds = "compute the WATERMARK column with TO_TIMESTAMP_LTZ(seconds, 0)"

// watermarkRemedy tells the author of a script which delay in the WATERMARK would cover the late
// records. enough is that delay in seconds. share tells how many of the records it covers, such as
// "all".
func watermarkRemedy(c *SourceClock, enough float64, share string) string {
	return fmt.Sprintf("In the WATERMARK of %s, subtract INTERVAL '%.0f' SECOND instead of '%.10g' SECOND "+
		"to cover %s its records; results then wait that long.",
		subscription.SourceOf(c.Source), math.Ceil(enough), c.Time.DisorderSeconds, share)
}

// sqlNotices has the texts that differ from those of explainNotice. Each takes the node and the
// counted records.
var sqlNotices = map[notice.Cause]string{
	notice.DelayedDropped: "%s dropped %s that came out of order by the state TTL or more. " +
		"Such a record may not be a duplicate. " +
		"Give the table a WATERMARK that covers the delay.",
	notice.DelayedPassed: "%s passed %s that came out of order by the state TTL or more. " +
		"Such a record may be a duplicate " +
		"whose key has expired. Raise the TTL, or cover the delay with the WATERMARK and 'scan.watermark.idle-timeout'.",
	notice.Dropped: "%s dropped %s with an error. To keep such records, give the table 'weir.on_error' = 'dead_letter' " +
		"and a topic in 'weir.dead_letter'.",
	notice.Unmatched: "%s dropped %s without a match. LEFT JOIN keeps those of the left side, and FULL JOIN all.",
	notice.TopCut:    "%s saw %s that other rows outrank or replace. That is normal for a top-N or a last row.",
	notice.Epoch: "%s read %s with an event time in 1970, probably seconds read as milliseconds. If so, " +
		convertSeconds + ", and " + runRebuild,
	notice.MatchCut: "%s discarded the partial matches that began with %s, because their key had reached the " +
		"LIMIT on PARTIAL MATCHES. Results may be missing. Raise that limit, or shorten WITHIN.",
	notice.NullKeyPart: "%s received %s with a null in PARTITION BY. Nulls count as equal, " +
		"so unrelated records may be dropped. " +
		"Check the names of the columns, or leave such records out with WHERE.",
	notice.RankedAsText: `%[1]s ranks numbers as text, so "9" is greater than "10". ` +
		`Give the column a numeric type, or use CAST.`,
}
