package connector

import (
	"slices"

	"github.com/weirstream/weir/internal/sql/syntax"
)

// perJob are the settings that scripts vary between INSERT statements, which Flink runs as separate
// jobs. They do not change what a query computes.
var perJob = []string{"pipeline.name", "parallelism.default", "execution.checkpointing.interval"}

// Settings returns the SET statements that apply, one for each key. A later value replaces an earlier
// one, unless a query stands between them.
func Settings(statements []syntax.Statement, report *syntax.Report) (list []syntax.Option) {
	used := 0 // the settings before this index precede a query
	for _, statement := range statements {
		if runsQuery(statement) {
			used = len(list)
		}
		set, ok := statement.(*syntax.Option)
		if !ok || len(list) > maxOptions { // ParseSession reports the limit
			continue
		}

		switch i := slices.IndexFunc(list, func(o syntax.Option) bool { return o.Key == set.Key }); {
		case i < 0, hasValue(set.Key): // ParseSession refuses such a key
			list = append(list, *set)
		case list[i].Value == set.Value:
		case i >= used:
			list[i] = *set
		case slices.Contains(perJob, set.Key), isListed(sessionTuning, set.Key):
			report.Warnf(set.Pos, "all statements form one job, which keeps the earlier value of '%s'", set.Key)
		default:
			report.Errorf(set.Pos, "%s applies to the whole script; keep one value, or split the script into jobs",
				QuoteKey(set.Key))
		}
	}
	return list
}

func runsQuery(statement syntax.Statement) bool {
	switch s := statement.(type) {
	case *syntax.Insert, *syntax.Select, *syntax.Explain:
		return true
	case *syntax.CreateTable:
		return s.Query != nil
	}
	return false
}

// IsBatch reports whether a script sets Session.Batch. It leaves all errors to package check.
func IsBatch(text syntax.Source) bool {
	var report syntax.Report
	statements, _ := syntax.Parse(text)
	return ParseSession(Settings(statements, &report), &report).Batch
}
