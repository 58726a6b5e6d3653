package topology

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/verb"
)

// section returns a mapping of the given keys and texts.
func section(name string, keysAndTexts ...string) verb.Arg {
	a := verb.Arg{Name: name}
	for pair := range slices.Chunk(keysAndTexts, 2) {
		a.Items = append(a.Items, verb.Arg{Name: pair[0], Text: pair[1]})
	}
	return a
}

// tableReader is a verb with state that reads the changes of a table.
func tableReader() verb.Verb { return once(func(c *verb.Compiled) { c.Tables = verb.Changes }) }

// stagedBlueprint describes in -> quick -> per_page after the edits, as a checkpoint stores it.
func stagedBlueprint(t *testing.T, edits ...func(*Spec)) *Blueprint {
	t.Helper()
	spec := Spec{
		Job: "job", Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
		Operators: []OperatorSpec{
			{Name: "quick", From: []string{"in"}, Args: spectest.Filter("ms < 10")},
			{Name: "per_page", From: []string{"quick"}, Key: "page", Args: spectest.Aggregate("views", "count()")},
		},
	}
	for _, edit := range edits {
		edit(&spec)
	}
	for _, o := range spec.Operators {
		spec.Sinks = append(spec.Sinks, SinkSpec{Name: o.Name + "_out", Topic: o.Name, From: []string{o.Name}})
	}
	verbs, err := NewRegistry(tableReader())
	if err != nil {
		t.Fatal(err)
	}
	g, faults := verbs.Compile(spec)
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return g.Blueprint()
}

func TestCompareStages(t *testing.T) {
	type edits = []func(*Spec)
	reader := func(name, from string) OperatorSpec {
		o := onceSpec("page", "by", "user")
		o.Name, o.From = name, []string{from}
		return o
	}
	timed := func(s *Spec) { s.Sources[0].Time = section("time", "disorder", "5s") }
	results := func(s *Spec) { s.Operators[1].Table = "true" }
	renamed := func(s *Spec) { s.Operators[1].Name, s.Operators[1].Previously = "pages", "per_page" }
	stateless := func(s *Spec) { s.Operators = s.Operators[:1] }
	table := func(s *Spec) { s.Sources[0].Table = "true" }
	read := func(s *Spec) { s.Operators[1] = reader("per_page", "quick") }
	for name, c := range map[string]struct {
		before, now edits
		// want has the beginning of each change of an operator with state. An asterisk marks a loss.
		want []string
	}{
		"time added": {
			nil, edits{timed},
			[]string{"per_page.order: new, it starts with empty state", "per_page: kept, its state is restored"},
		},
		"time removed": {edits{timed}, nil, []string{
			"per_page: kept, its state is restored",
			"per_page.order: dropped, per_page takes over any records that wait in it",
		}},
		"disorder changed": {
			edits{timed}, edits{func(s *Spec) { s.Sources[0].Time = section("time", "disorder", "1m") }},
			[]string{"per_page.order: kept", "per_page: kept"},
		},
		"renamed": {edits{timed, results}, edits{timed, results, renamed}, []string{
			"pages.order: kept, it was renamed from per_page.order", "pages: kept, it was renamed from per_page",
			"pages.rows: kept, it was renamed from per_page.rows",
			"pages_out: computed, the topic pages is filled", // the topic has the name of the operator
		}},
		"table unchanged": {edits{table, read}, edits{table, read}, []string{"in.rows: kept", "per_page: kept"}},
		"filter changed": {edits{table, read}, edits{table, read, func(s *Spec) { s.Operators[0].Args[0].Text = "ms < 20" }},
			[]string{
				"*in.rows: incompatible, per_page starts empty and would miss the stored rows; its input is not read again",
				`*per_page: incompatible, its input is now computed with ms < 20 in place of ms < 10`,
			}},
		"source becomes a table": {edits{stateless}, edits{stateless, table}, []string{
			"*in.rows: incompatible, the source continues from its offsets, " +
				"so the table would lack the earlier rows; its input is not read again",
		}},
		"new reader": {edits{table, stateless}, edits{table, read}, []string{
			"*in.rows: incompatible, per_page starts empty and would miss the stored rows", "per_page: new",
		}},
		"new reader of a new source": {edits{table, read}, edits{table, read, func(s *Spec) {
			s.Sources = append(s.Sources, SourceSpec{Name: "again", Topic: "in", Format: "json", Table: "true"})
			s.Operators = append(s.Operators, reader("second", "again"))
		}}, []string{"in.rows: kept", "again.rows: new", "per_page: kept", "second: new"}},
	} {
		before, err := ParseBlueprint([]byte(stagedBlueprint(t, c.before...).Text()))
		if err != nil {
			t.Fatal(err)
		}
		got := changesOfState(Compare(before, stagedBlueprint(t, c.now...), func(string) bool { return false }))
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: got\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
		}
	}
}

func changesOfState(list []Transition) (lines []string) {
	for _, transition := range list {
		for _, c := range transition.Changes {
			if c.Loses {
				lines = append(lines, "*"+c.String())
			} else if c.Reason != "it has no state" {
				lines = append(lines, c.String())
			}
		}
	}
	return lines
}
