package prose

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
)

// behind returns the converted steps of an operator, and of an aggregate that reads it.
func behind(does, key, means string) (first, aggregate *steps.Step) {
	name, _, _ := strings.Cut(does, " ")
	b := &blueprint.Blueprint{Operators: []blueprint.OperatorBlueprint{
		{Name: "first", From: []string{"in"}, Does: does},
		{Name: "total", From: []string{"first"}, Does: "aggregate n: count()", Key: key, KeyMeans: means},
	}}
	if name == "over" || name == "join" {
		b.Operators[0].StateKind = name
	}
	b, _ = WithSteps(b, b)
	return b.Operators[0].Step, b.Operators[1].Step
}

func TestOverPassesOnAColumnInAnySpelling(t *testing.T) {
	s, _ := behind("over select: {a: a, b: ( b ), c: value.c, d: a, key: key}", "", "")
	for column, want := range map[string]bool{"a": true, "b": true, "c": false, "d": false, "e": false, "key": false} {
		if got := s.PassesOn(column); got != want {
			t.Errorf("%s: got %t, want %t", column, got, want)
		}
	}
}

func TestAKeyIsKnownOnlyIfItsMeaningFollowsFromTheInput(t *testing.T) {
	for means, want := range map[string]bool{"x + 1": true, "a": false, "y": false, "": false} {
		if _, s := behind("map a: x + 1, b: y", "a", means); s.Keys[0].Given() != want {
			t.Errorf("with the meaning %q, the key is %+v", means, s.Keys[0])
		}
	}
}

func FuzzAnUnchangedStepIsTheSame(f *testing.F) {
	for _, does := range []string{
		"map a: x, b: max(x, y)", "set a: x; drop: {b}", `filter sql("a::INT > 1", "TRUE")`, "aggregate a: sum(x) / count()",
		"join with: b, on: left.x > 1, between: {0s, 1s}, select: {a: left.x}", "apply; function: f, args: [x], into: a",
	} {
		f.Add(does, "a as int", "x")
	}
	f.Fuzz(func(t *testing.T, does, key, means string) {
		was, _ := behind(does, key, means)
		is, _ := behind(does, key, means)
		if !was.Same(is) || !was.SameColumns(is) {
			t.Errorf("%+v differs from itself", was)
		}
	})
}
