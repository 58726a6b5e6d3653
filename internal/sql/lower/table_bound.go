package lower

import "github.com/weirstream/weir/internal/sql/connector"

// endWith takes the bound of the newest source as that of the job, which has one for all its sources.
func (l *lowering) endWith(s Source) {
	switch t := s.Table; {
	case l.Local != nil:
	case len(l.Sources) > 1 && t.Until != l.Until:
		l.report.Errorf(t.Pos, "all inputs of a job end together; give %s and %s the same options 'scan.bounded.*'",
			l.Sources[0].Name, t.Name)
	case s.Loaded && t.Until != "" && t.Until != connector.UntilEnd:
		l.report.Errorf(t.Pos, "a job reads %s to its end, because it needs no event time of it; "+
			"use 'scan.bounded.mode' = 'latest-offset'", t.Name)
	default:
		l.Until = t.Until
	}
}
