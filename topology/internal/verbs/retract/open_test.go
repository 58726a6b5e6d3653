package retract

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
)

// A flush passes each group once, so a change that went to a flushed group would never be emitted.
func TestAKeyThatChangesDuringAFlushIsEmittedAgain(t *testing.T) {
	all := newOpenGroups(1<<20, false)
	change := func(key, value string) {
		r := &record.Record{Key: []byte(key), Value: []byte(value)}
		g, place := all.find(r.Key)
		if !all.takes(g, false) {
			t.Fatalf("the change %s may not wait", value)
		}
		all.put(g, place, new(group), r)
	}
	change("a", "a1")
	change("b", "b1")

	var flushed []string
	for g := all.next(); g != nil; g = all.next() {
		flushed = append(flushed, string(g.cause.Value))
		if len(flushed) == 2 {
			change("a", "a2")
		}
	}
	if want := []string{"a1", "b1", "a2"}; !slices.Equal(flushed, want) {
		t.Errorf("flushed %q, want %q", flushed, want)
	}
}
