package icesink

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

// The key of a record keeps the number that the connector wrote, as a distant time, while its value has
// the word. A table may also hold such a number from an earlier release.
func TestEachNumberOfAnInfinityIsTheSameKey(t *testing.T) {
	for _, c := range []struct {
		kind                 schema.Kind
		distant, word, other string
	}{
		{schema.Date, "-5877611-06-21", "infinity", "-infinity"},
		{schema.Date, "+5877611-06-21", "infinity", "-infinity"},
		{schema.Date, "-5877611-06-22", "-infinity", "infinity"},
		{schema.Timestamp, "+294247-01-10T04:00:54.775807Z", "infinity", "-infinity"},
		{schema.LocalTimestamp, "-290308-12-21T19:59:05.224192Z", "-infinity", "infinity"},
	} {
		t.Run(c.distant, func(t *testing.T) {
			l := newLake(t)
			l.target.Fields[0].Type, l.target.Key = &schema.Type{Kind: c.kind, Scale: 6}, []string{"id"}
			j := l.start()
			deliver := func(key, value string, want ...string) {
				t.Helper()
				l.send(0, key, value)
				l.must(j.deliver())
				if got := texts(l.scan(l.head()).Rows, "n"); !slices.Equal(got, want) {
					t.Fatalf("after %s with the key %s, the table has %q, want %q", value, key, got, want)
				}
			}
			row := func(id string, n int) string { return fmt.Sprintf(`{"id":%q,"n":%d}`, id, n) }

			deliver(c.other, row(c.other, 0), "0")
			deliver(c.distant, row(c.distant, 1), "0", "1")
			deliver(c.word, row(c.word, 2), "0", "2")
			deliver(c.distant, row(c.word, 3), "0", "3")
			deliver(c.distant, "", "0")
		})
	}
}
