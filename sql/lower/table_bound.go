package lower

import (
	"slices"

	"github.com/weirstream/weir/sql/connector"
)

// endWith checks the options 'scan.bounded.*' of the source s, which was just added, and makes them
// the end of the job. All sources of a job end together, so they must agree.
func (l *lowering) endWith(s Source) {
	// first is the earliest source that can have such options. A filled table cannot, and neither
	// can the source of a SELECT without FROM, which has no Table.
	first := slices.IndexFunc(l.Sources, func(s Source) bool { return s.Table != nil && !s.Table.IsFilled() })
	switch t := s.Table; {
	// A local run has no job to end, and a filled table has no such options.
	case l.Local != nil, t.IsFilled():
	// An input file ends by itself.
	case l.Script.Session.Batch && t.Until == "" && t.File == "":
		l.report.Errorf(t.Pos, "in batch mode all inputs must end; give %s 'scan.bounded.mode' = 'latest-offset'", t.Name)
	// An earlier source has set l.Until, and s disagrees.
	case len(l.Sources) > first+1 && t.Until != l.Until:
		l.report.Errorf(t.Pos, "all inputs of a job end together; give %s and %s the same options 'scan.bounded.*'",
			l.Sources[first].Name, t.Name)
	// The source is to end at a timestamp, but it is a table that is loaded in full.
	case s.Loaded && t.Until != "" && t.Until != connector.UntilEnd:
		l.report.Errorf(t.Pos, "a job reads %s to its end, because it needs no event time of it; "+
			"use 'scan.bounded.mode' = 'latest-offset'", t.Name)
	default:
		l.Until = t.Until
	}
}
