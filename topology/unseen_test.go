package topology

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/verb"
)

func TestUnseenNestedFields(t *testing.T) {
	drop := func(path string) OperatorSpec {
		return OperatorSpec{Args: []verb.Arg{{Name: "drop", Items: []verb.Arg{{Text: path}}}}}
	}
	set := func(path, text string) OperatorSpec {
		return OperatorSpec{Args: []verb.Arg{{Name: "set", Items: []verb.Arg{{Name: path, Text: text}}}}}
	}
	bothNames := []verb.Arg{{Text: "c.e_mail"}, {Text: "c.email"}}
	values := []string{`{"c":null}`, `{"c":{}}`, `{"c":{"phone":"5","email":"e","home":{"city":"x"}}}`}
	for _, c := range []struct {
		operators []OperatorSpec
		want      string
	}{
		{
			[]OperatorSpec{drop("c.phnoe")}, `no record of 3 has had the field c.phnoe; ` +
				`a field with another name passes unchanged, did you mean "c.phone"?`,
		},
		{[]OperatorSpec{drop("c.hmoe.city")}, `did you mean "c.home.city"?`},
		{[]OperatorSpec{drop("c.home.ctiy")}, `did you mean "c.home.city"?`},
		{[]OperatorSpec{drop("d.phone")}, "the field d;"},
		{[]OperatorSpec{set("c.emial", "sha256(c?.emial)")}, `did you mean "c.email"?`},
		{[]OperatorSpec{{Args: spectest.Filter("c != 1")}, drop("c.phnoe")}, `did you mean "c.phone"?`},
		{[]OperatorSpec{{Args: spectest.Map("c", "c")}, drop("c.phnoe")}, `did you mean "c.phone"?`},
		{[]OperatorSpec{{Args: []verb.Arg{{Name: "drop", Items: bothNames}}}}, "keep both"},
		{[]OperatorSpec{drop("c.home.city")}, ""},
		{[]OperatorSpec{set("c.email", "sha256(c?.email)")}, ""},
		{[]OperatorSpec{set("c.hash", "sha256(c?.email)")}, ""},
	} {
		g := compile(t, linear(nil, c.operators...))
		runnerOf(t, g).results(values...)
		if got := g.UnseenFields(); !slices.EqualFunc(got, []string{c.want}[:min(len(c.want), 1)], strings.Contains) {
			t.Errorf("%+v: %q, want %q", c.operators, got, c.want)
		}
	}
}
