package query

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/sql/syntax"
)

// A sample gives a time or a nested value its own type, although JSON has it as text. A script may
// also treat such a column as a string, as JSON_VALUE(address, '$.city') does. If the script is
// invalid with the inferred types, this file checks it again with more columns typed as STRING.

// textRule reports whether a column that the sample shows as a time or a nested value is to get
// the type STRING instead.
type textRule func(*session, syntax.ColumnDef) bool

func noText(*session, syntax.ColumnDef) bool           { return false }
func nestedAsText(_ *session, c syntax.ColumnDef) bool { return c.Type.IsNested() }
func allAsText(*session, syntax.ColumnDef) bool        { return true }

// isUnnamedNested is the textRule that selects a nested column whose name occurs nowhere in the
// script. Only SELECT * can read such a column. As text it is printed whole, whereas a ROW would
// lose the members that the sample lacks.
func (s *session) isUnnamedNested(c syntax.ColumnDef) bool {
	name := regexp.MustCompile(`(?i)(^|\W)` + regexp.QuoteMeta(c.Name.Text) + `($|\W)`)
	return c.Type.IsNested() && !name.MatchString(string(s.text))
}

// checked returns the session of the first rule under which the script is valid, beginning with
// preferred. If there is none, the report has the mistakes of the script. The session must be closed,
// also after an error.
func checked(ctx context.Context, o Options, preferred textRule) (*session, error) {
	views, err := findViews(ctx, o)
	if err != nil {
		return &session{}, err
	}

	topics := map[string]*topic{}
	first := newSession(ctx, o, views, topics, preferred)
	// Another rule cannot help after a failure, or if no sample has a time or a nested value.
	if first.inputs.failure != nil || first.inputs.parsed == nil || first.compiles() {
		return first, first.inputs.failure
	}

	for _, rule := range []textRule{noText, nestedAsText, allAsText} {
		s := newSession(ctx, o, views, topics, rule)
		if s.inputs.failure != nil || s.compiles() {
			s.warnOfTimesAsText()
			return s, s.inputs.failure
		}
		// Under this rule the script passes the check, and fails only later. Report that later
		// mistake, because it is the one that other column types do not fix.
		if first.script == nil && s.script != nil {
			first = s
		}
	}
	return first, nil
}

// compiles reports whether the script is valid. A query that is to run must also lower to a valid
// pipeline. For EXPLAIN, or without a query, passing the check is enough.
func (s *session) compiles() bool {
	if s.script == nil || s.script.Last == nil || s.script.Explain {
		return s.script != nil
	}

	trial := *s
	trial.report, trial.Warn = syntax.Report{}, func(string) {}
	_, _, err := trial.compile(&lower.Local{})
	return err == nil
}

// warnOfTimesAsText names the sampled times that the session's rule has turned into strings.
func (s *session) warnOfTimesAsText() {
	var names []string
	for _, c := range s.inputs.parsed {
		if c.Type.IsTime() && s.inputs.asText(c) && !slices.Contains(names, c.Name.Text) {
			names = append(names, c.Name.Text)
		}
	}

	if names != nil {
		s.Warn("the query uses a time as a string, so these columns are strings and compare as text: " +
			strings.Join(names, ", ") + "; to keep the other types, list the columns in CREATE TABLE, with that one as STRING")
	}
}
