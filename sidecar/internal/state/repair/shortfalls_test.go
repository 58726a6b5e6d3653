package repair

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
)

func TestOnlyAShortfallThatARebuildCorrectsNeedsOne(t *testing.T) {
	type tally = checkpoint.Tally
	written := &checkpoint.Written{Topics: []checkpoint.WrittenTopic{{Topic: "rekeyed", Rekeyed: 1}}}
	for name, tc := range map[string]struct {
		checkpoint.Correction
		want bool
	}{
		"compacted rows":      {checkpoint.Correction{Tally: tally{Unknown: 1}}, true},
		"refused corrections": {checkpoint.Correction{Partial: true, Tally: tally{Refused: 1}}, true},
		"a missing ACL":       {checkpoint.Correction{Tally: tally{Denied: true}}, true},
		"a skipped topic":     {checkpoint.Correction{Skipped: "x"}, true},

		"lost input":               {checkpoint.Correction{Partial: true, Tally: tally{Unknown: 1}}, false},
		"another producer":         {checkpoint.Correction{Tally: tally{Foreign: 1}}, false},
		"keys without a record":    {checkpoint.Correction{Tally: tally{Thinned: true}}, false},
		"a topic that was emptied": {checkpoint.Correction{Skipped: "x", From: []int64{0}}, false},
		"another format of keys":   {checkpoint.Correction{Topic: "rekeyed", Skipped: "x"}, false},
	} {
		if len(Shortfalls(&tc.Correction)) == 0 {
			t.Errorf("%s is no shortfall", name)
		}
		if got := NeedsRebuild(new(checkpoint.Repair), &tc.Correction, written); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}

func TestARebuildWithAHorizonDoesNotReplaceAllRows(t *testing.T) {
	r := &checkpoint.Repair{
		Rebuilding: new(checkpoint.Rebuilding), Horizons: map[string]checkpoint.Horizon{"daily": {Time: 1}},
	}
	for topic, want := range map[string]bool{"daily": false, "totals": true} {
		if got := ReplacesAllRows(r, &checkpoint.Correction{Topic: topic, From: []int64{0}}); got != want {
			t.Errorf("%s: got %t, want %t", topic, got, want)
		}
	}
}

func TestWithheldDeletesAreReported(t *testing.T) {
	for denied, left := range map[bool]int64{true: 2, false: 0} {
		c := new(checkpoint.Correction)
		c.Add(checkpoint.Tally{Withheld: 2, Denied: denied})
		reasons := Shortfalls(c)
		if len(reasons) == 0 || !strings.HasPrefix(reasons[len(reasons)-1], "2 deletes") || LeftKeys(c) != left {
			t.Errorf("got %q, and %d keys left", reasons, LeftKeys(c))
		}
	}
}
