package connector

import (
	"slices"

	"github.com/weirstream/weir/sql/syntax"
)

// perJob are the settings that scripts vary between INSERT statements, which Flink runs as separate
// jobs. They do not change what a query computes.
var perJob = []string{"pipeline.name", "parallelism.default", "execution.checkpointing.interval"}

// Settings returns the SET statements that apply, one for each key. A later value or a RESET replaces
// an earlier value, unless a query stands between them.
func Settings(statements []syntax.Statement, report *syntax.Report) []syntax.Option {
	s := settings{report: report, resets: map[string]syntax.Pos{}}
	for _, statement := range statements {
		if runsQuery(statement) {
			s.use()
		}
		switch statement := statement.(type) {
		case *syntax.Option:
			s.set(*statement)
		case *syntax.Unset:
			s.reset(statement)
		}
	}
	return s.list
}

// settings follows the SET and RESET statements of a script.
type settings struct {
	report *syntax.Report
	list   []syntax.Option
	// used counts the entries at the start of list that some query has run with. Their values
	// cannot change any more.
	used int
	// resets has, by key, the position of a RESET of such an entry. That is reported only if
	// another query follows.
	resets map[string]syntax.Pos
}

// set applies one SET. It adds a new key, and replaces a value that no query has used. A change of
// a value that a query has used is reported, and the earlier value stays.
func (s *settings) set(set syntax.Option) {
	if len(s.list) > maxOptions { // ParseSession reports the limit
		return
	}

	delete(s.resets, set.Key)
	switch i := slices.IndexFunc(s.list, func(o syntax.Option) bool { return o.Key == set.Key }); {
	// The key is new, or it seems to include a value, as in 'a=b'. A key of the second kind is just
	// passed on, and ParseSession refuses it.
	case i < 0, hasValue(set.Key):
		s.list = append(s.list, set)
	case s.list[i].Value == set.Value:
	case i >= s.used:
		s.list[i] = set
	default:
		s.reportChange(set.Pos, set.Key)
	}
}

// reset applies a RESET of one key, or of all if r.Key is empty. It removes the entries that no
// query has used, and notes the others in s.resets.
func (s *settings) reset(r *syntax.Unset) {
	for i, o := range slices.Backward(s.list) {
		switch {
		case r.Key != "" && r.Key != o.Key:
		case i < s.used:
			s.resets[o.Key] = r.Pos
		default:
			s.list = slices.Delete(s.list, i, i+1)
		}
	}
}

// use notes a query, which fixes all settings so far. It reports those that were reset after an
// earlier query.
func (s *settings) use() {
	for _, o := range s.list {
		if at, isReset := s.resets[o.Key]; isReset {
			s.reportChange(at, o.Key)
		}
	}
	s.used = len(s.list)
}

// reportChange reports a setting that differs between two queries. That is only a warning for a
// setting that does not affect results.
func (s *settings) reportChange(at syntax.Pos, key string) {
	if !hasValue(key) && (slices.Contains(perJob, key) || isListed(sessionTuning, key)) {
		s.report.Warnf(at, "all statements form one job, which keeps the earlier value of '%s'", key)
		return
	}
	s.report.Errorf(at, "%s applies to the whole script; keep one value, or split the script into jobs", QuoteKey(key))
}

// runsQuery reports whether a statement runs with the settings so far. CREATE TABLE AS and a
// materialized view with options count, because each stands for an INSERT.
func runsQuery(statement syntax.Statement) bool {
	switch s := statement.(type) {
	case *syntax.Insert, *syntax.Select, *syntax.Explain:
		return true
	case *syntax.CreateTable:
		return s.Query != nil
	case *syntax.View:
		return s.Options != nil
	}
	return false
}

// IsBatch reports whether a script sets Session.Batch. It leaves all errors to package check.
func IsBatch(text syntax.Source) bool {
	var report syntax.Report
	statements, _ := syntax.Parse(text)
	return ParseSession(Settings(statements, &report), &report).Batch
}
