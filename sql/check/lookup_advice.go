package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/sql/check/clause"
	"github.com/weirstream/weir/sql/syntax"
)

// A plain JOIN of a stream with a table gives rows that change, which a window or an append sink
// refuses. Its author mostly wants a lookup (FOR SYSTEM_TIME AS OF PROCTIME()). A script with
// errors is therefore checked again with such joins as lookups; such a check is called a trial.
// Each error that a trial removes or changes gets the advice to write the lookup.

// maxSuggested limits the joins that advice can name, because each costs a further trial. maxQuoted
// limits the bytes of a join condition that the advice quotes.
const maxSuggested, maxQuoted = 8, 120

// lookupTrial finds the joins that could be lookups during one check of a script.
type lookupTrial struct {
	// converts is true if those joins are checked as lookups, apart from the one at except.
	converts bool
	except   syntax.Pos
	// joins has the joins found so far.
	joins []possibleLookup
}

// possibleLookup is a join as it is written, and as a lookup.
type possibleLookup struct{ written, lookup *syntax.Join }

// apply notes the join def if it could be a lookup. It returns the join that this trial checks, and
// its inputs. Those are the arguments themselves, unless the trial converts the join. The lookup
// then has the stream on its left, even if the script has it on the right.
func (t *lookupTrial) apply(def *syntax.Join, left, right *clause.Input) (_ *syntax.Join, _, _ *clause.Input) {
	lookup, stream, table := *def, left, right
	if left.Updating && def.Type != syntax.Left {
		lookup.Left, lookup.Right, stream, table = def.Right, def.Left, right, left
		if def.Type == syntax.Right {
			lookup.Type = syntax.Left
		}
	}
	if !couldLookUp(&lookup, stream, table) {
		return def, left, right
	}

	lookup.Right = new(*lookup.Right)
	lookup.Right.AsOf = syntax.CallAt(def.Pos, "PROCTIME")
	if !slices.ContainsFunc(t.joins, func(j possibleLookup) bool { return j.written.Pos == def.Pos }) {
		t.joins = append(t.joins, possibleLookup{def, &lookup})
	}
	if !t.converts || t.except == def.Pos {
		return def, left, right
	}
	return &lookup, stream, table
}

// couldLookUp reports whether a join could be written as a lookup instead. It must be an inner or a
// left join of a stream with a table, and not a lookup already.
func couldLookUp(j *syntax.Join, stream, table *clause.Input) bool {
	switch asOf := j.Right.AsOf; {
	// Only a declared table, or one that is computed only from topics with a PRIMARY KEY and no
	// WATERMARK (Loadable), is suggested for a lookup.
	case stream.Updating, !table.Updating, !table.Loadable && table.Table == nil:
		return false
	// This is a valid temporal join, or a lookup already.
	case asOf != nil && (table.Versioned || syntax.CallsProcTime(asOf)):
		return false
	}
	return j.Type == syntax.Inner || j.Type == syntax.Left
}

// suggestLookups puts advice before each error in written that lookups would remove or change.
// written has the errors of the script as it is, and check returns the errors of a trial.
//
// The first trial converts all possible joins. Each further trial leaves one of them as it is
// written. If an error then comes back, the advice for that error names that join.
func suggestLookups(text syntax.Source, written []syntax.Error, check func(*lookupTrial) []syntax.Error) {
	all := &lookupTrial{converts: true}
	remaining := check(all)
	if slices.ContainsFunc(remaining, func(e syntax.Error) bool { return !hasErrorAt(written, e.Pos) }) {
		// The lookups cause a new error. The original errors may then be missing only because the
		// check has not got as far as them, so give no advice.
		return
	}

	needed := make([][]possibleLookup, len(written))
	for _, j := range all.joins[:min(len(all.joins), maxSuggested)] {
		without := check(&lookupTrial{converts: true, except: j.written.Pos})
		returned := slices.DeleteFunc(without, func(e syntax.Error) bool { return slices.Contains(remaining, e) })
		for i, e := range written {
			if hasErrorAt(returned, e.Pos) && !slices.Contains(remaining, e) {
				needed[i] = append(needed[i], j)
			}
		}
	}
	for i, joins := range needed {
		if joins != nil {
			written[i].Message = lookupAdvice(text, joins) + " As written, " + written[i].Message
		}
	}
}

func hasErrorAt(list []syntax.Error, at syntax.Pos) bool {
	return slices.ContainsFunc(list, func(e syntax.Error) bool { return e.Pos == at })
}

// lookupAdvice returns the sentences that show each of the joins as a lookup, and explain how the
// results would differ.
func lookupAdvice(text syntax.Source, joins []possibleLookup) string {
	var spelled []string
	for _, j := range joins {
		spelled = append(spelled, j.spell(text))
	}
	other := "a plain JOIN stores every record and rewrites its result when the row changes"
	if joins[0].written.Right.AsOf != nil {
		other = "AS OF an event time takes the row that was valid at that time"
	}
	return fmt.Sprintf("to enrich the stream, write a lookup: %s. A lookup gives each record the current row once, "+
		"while %s.", strings.Join(spelled, ", and "), other)
}

// spell returns the lookup in SQL. It includes the stream if the sides must be swapped.
func (j possibleLookup) spell(text syntax.Source) string {
	var words []string
	if stream := j.lookup.Left; stream != j.written.Left {
		words = append(words, "FROM", cmp.Or(spellName(stream.Table), "(...)"), spellName(stream.Alias))
	}

	condition := string(text[j.written.ConditionPos:j.written.ConditionEnd])
	switch {
	case j.written.Natural:
		words = append(words, "NATURAL")
	case condition == "":
		words = append(words, "CROSS")
	// The advice is a single line, so a comment in the condition would swallow the rest of it.
	case len(condition) > maxQuoted, strings.Contains(condition, "--"):
		condition = "ON ..."
	}
	if j.lookup.Type == syntax.Left {
		words = append(words, "LEFT")
	}

	table := j.lookup.Right
	words = append(words, "JOIN", cmp.Or(spellName(table.Table), "(...)"), "FOR SYSTEM_TIME AS OF PROCTIME()")
	words = append(words, spellName(table.Alias), condition)
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

func spellName(name syntax.Name) string {
	if name.Quoted {
		return "`" + name.Text + "`"
	}
	return name.Text
}
