package dlq

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
)

func TestNormalize(t *testing.T) {
	for message, want := range map[string]string{
		`field amount: "12,5 \"x\"" is not a decimal`:                 `field amount: "…" is not a decimal`,
		"the value has 3 bytes, an int64 has 8":                       "the value has # bytes, an int64 has #",
		"its event time is 2026-01-31T00:00:00.5Z, not -1.5e+3.":      "its event time is #, not #.",
		"the user's order deadbeef-0a1b-4c2d-abcd-abcdefabcdef isn't": "the user's order # isn't",
		"found 'x' at byte 17":                                        `found "…" at byte #`,
	} {
		if got := normalize(message); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// FuzzLetter reads headers, which are written as NAME=VALUE on lines.
func FuzzLetter(f *testing.F) {
	f.Add("a=b\nweir.error=\"x\" 1\nweir.topic=in\nweir.partition=1\nweir.offset=2\nweir.timestamp=9223372036854775807")
	f.Add("weir.error=\nweir.topic=in\nweir.partition=-1\nweir.offset=2\nweir.topic_id=zz")
	f.Fuzz(func(t *testing.T, text string) {
		r := &scan.Record{}
		for line := range strings.SplitSeq(text, "\n") {
			name, value, _ := strings.Cut(line, "=")
			r.Headers = append(r.Headers, scan.Header{Key: name, Value: []byte(value)})
		}
		l, ok := parseLetter(&scan.Topic{}, r)
		if !ok {
			return
		}
		all := causes{}
		all.add(&l, false)
		if _, err := all.sorted()[0].Last.MarshalJSON(); err != nil || l.origin.Partition < 0 || l.origin.Offset < 0 {
			t.Errorf("origin %v, %v", l.origin, err)
		}
	})
}

func TestProgressFormat(t *testing.T) {
	id := record.TopicID{1, 2}
	positions := []Position{{"in", id, 1, 64}, {"in", id, 1, 3}, {"dead", record.TopicID{}, 0, 1 << 40}}
	golden, err := os.ReadFile("testdata/progress-1.json")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := encodeEntry(positions); err != nil || string(got)+"\n" != string(golden) {
		t.Errorf("written: %s, %v", got, err)
	}
	g := newProgress()
	if err := g.apply(&scan.Record{Key: []byte("0"), Value: golden}); err != nil {
		t.Fatal(err)
	}
	for _, p := range positions {
		next := p
		next.Offset++
		if !g.has(p) || g.has(next) {
			t.Errorf("%v: %v, and the next offset: %v", p, g.has(p), g.has(next))
		}
	}
	if err := g.apply(&scan.Record{Key: []byte("2"), Value: golden}); !errors.Is(err, errProgressLost) {
		t.Errorf("after a gap: %v", err)
	}
	if err := g.apply(&scan.Record{Key: []byte("1"), Value: []byte(`{"version":2}`)}); err == nil ||
		!strings.Contains(err.Error(), "version 2") {
		t.Errorf("a later version: %v", err)
	}
}

func TestAMovedLineIsTheSameCause(t *testing.T) {
	all := causes{}
	for _, line := range []string{"", "7", "9"} { // the releases have written no location
		r := scan.Record{Headers: []scan.Header{
			{Key: "weir.error", Value: []byte("bad")}, {Key: "weir.operator", Value: []byte("v-select")},
		}}
		if line != "" {
			r.Headers = append(r.Headers, scan.Header{Key: "weir.view", Value: []byte("v")},
				scan.Header{Key: "weir.column", Value: []byte("n")}, scan.Header{Key: "weir.line", Value: []byte(line)})
		}
		l, _ := parseLetter(new(scan.Topic), &r)
		all.add(&l, false)
	}
	if list := all.sorted(); len(list) != 1 || list[0].Location.String() != "v (column n, line 9)" {
		t.Errorf("got %d causes, the first of which is %+v", len(list), list[0])
	}
}
