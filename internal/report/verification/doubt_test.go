package verification

import (
	"fmt"
	"testing"
)

func TestADoubtCoversOnlyItsOwnRows(t *testing.T) {
	for name, c := range map[string]struct {
		doubt func(*Output)
		want  string
	}{
		"none":        {func(*Output) {}, "differs 0 true"},
		"all":         {func(o *Output) { o.Doubt("x") }, "in_doubt 3 false"},
		"one fault":   {func(o *Output) { o.Doubt("x", Different) }, "differs 1 true"},
		"other fault": {func(o *Output) { o.Doubt("x", Repeated) }, "differs 0 true"},
		"overlapping": {func(o *Output) { o.Doubt("x", Missing); o.Doubt("y", Missing) }, "differs 2 true"},
		"one row":     {func(o *Output) { o.CountInDoubt(Missing, "x") }, "differs 1 true"},
		"later row":   {func(o *Output) { o.Doubt("x"); o.Count(Extra) }, "differs 3 true"},
		"some rows": {func(o *Output) {
			o.DoubtAll([]Doubt{{"x", []Fault{Missing}, 1}, {"y", []Fault{Different}, 5}})
		}, "differs 2 true"},
		"allowed":        {func(o *Output) { o.Doubt("x"); o.AllowDoubts() }, "not_checked 0 false"},
		"partly allowed": {func(o *Output) { o.Doubt("x", Missing); o.AllowDoubts() }, "differs 2 true"},
	} {
		r := Report{Outputs: []Output{{Missing: 2, Different: 1}, {Unchecked: []string{"z"}}}}
		o := &r.Outputs[0]
		c.doubt(o)
		r.Conclude()
		if got := fmt.Sprint(r.Verdict, " ", o.Doubted(), " ", o.Repairable()); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestARepairEndsTheWarningOfTheRowsThatItHasCompared(t *testing.T) {
	some, wrote := []string{"retention"}, &Repair{Written: 1}
	for name, c := range map[string]struct {
		found          []string
		ignoresForeign bool
		repaired       Output
		ends           bool
	}{
		"all rows":           {repaired: Output{Compared: true}, ends: true},
		"the same part":      {found: some, repaired: Output{Compared: true, Unchecked: some}, ends: true},
		"a part with writes": {repaired: Output{Compared: true, Unchecked: some, Repair: wrote}, ends: true},
		"a smaller part":     {repaired: Output{Compared: true, Unchecked: some}},
		"a failure":          {found: some, repaired: Output{Unchecked: some, Repair: wrote}},
		"foreign rows":       {repaired: Output{Compared: true, Extra: 1, Foreign: 1}},
		"ignored rows":       {ignoresForeign: true, repaired: Output{Compared: true, Extra: 1, Foreign: 1}, ends: true},
	} {
		r := Report{IgnoresForeign: c.ignoresForeign, Outputs: []Output{{Missing: 1, Unchecked: c.found}}}
		r.Conclude()
		if got := Findings(Repaired(Add(nil, &r), []Output{c.repaired})...); (got == "") != c.ends {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
