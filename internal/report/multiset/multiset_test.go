package multiset

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/report/verification"
)

func newComparison(t *testing.T, o Options) *Comparison {
	o.Dir, o.Foreign = t.TempDir(), "another producer"
	o.Describe = func(actual, expected []byte) verification.Example {
		return verification.Example{Key: string(actual) + "/" + string(expected)}
	}
	c := New(o)
	t.Cleanup(c.Close)
	return c
}

// report returns the counts that are not zero.
func report(t *testing.T, c *Comparison) (string, verification.Output) {
	var o verification.Output
	open, err := c.Report(t.Context(), &o)
	if err != nil {
		t.Fatal(err)
	}
	var doubted int64
	for _, n := range o.InDoubt {
		doubted += n
	}

	var counts []string
	names := strings.Fields("equal missing extra repeated different changing expired unsure doubted")
	for i, n := range []int64{
		o.Equal, o.Missing, o.Extra, o.Repeated, o.Different, o.Changing, open.Expired, open.Unsure, doubted,
	} {
		if n > 0 {
			counts = append(counts, fmt.Sprint(names[i], "=", n))
		}
	}
	return strings.Join(counts, " "), o
}

// The records fill several blocks of each file, and each bucket is folded in parts.
func TestManyRecordsAgreeWithAMap(t *testing.T) {
	defer func(was int64) { foldedEntries = was }(foldedEntries)
	foldedEntries = 400
	c, random := newComparison(t, Options{}), rand.New(rand.NewPCG(1, 2))
	var equal, missing, extra, repeated int
	faults := map[string]verification.Fault{}
	for n := range 100_000 {
		text := fmt.Sprint("record ", n)
		want := random.IntN(3)
		have := want
		if random.IntN(300) == 0 {
			have = random.IntN(4)
		}
		for range want {
			c.Add(Required, []byte(text), []byte(text))
		}
		for range have {
			c.Add(Present, []byte(text), []byte(text))
		}

		equal += min(want, have)
		switch {
		case have < want:
			missing, faults["/"+text] = missing+want-have, verification.Missing
		case have > want && want == 0:
			extra, faults[text+"/"] = extra+have, verification.Extra
		case have > want:
			repeated, faults[text+"/"] = repeated+have-want, verification.Repeated
		}
	}

	got, o := report(t, c)
	if want := fmt.Sprintf("equal=%d missing=%d extra=%d repeated=%d", equal, missing, extra, repeated); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if len(o.Examples) < 3 || len(o.Examples) > 3*verification.ExamplesPerFault {
		t.Errorf("got %d examples", len(o.Examples))
	}
	for _, e := range o.Examples {
		if faults[e.Key] != e.Fault {
			t.Errorf("got the example %+v", e)
		}
	}
}

func TestClassesOfEqualRecords(t *testing.T) {
	for _, c := range []struct {
		classes []Class
		want    string
	}{
		{[]Class{Optional}, ""},
		{[]Class{Earlier, Spare}, ""},
		{[]Class{Required, Spare}, "equal=1"},
		{[]Class{Required, Earlier}, "equal=1"},
		{[]Class{Required, Foreign}, "equal=1"},
		{[]Class{Optional, Present}, ""},
		{[]Class{Optional, Earlier, Required}, "missing=1"},
		{[]Class{Optional, Earlier, Present}, "repeated=1"},
		{[]Class{Optional, Foreign}, "repeated=1 doubted=1"},
		{[]Class{Required, Present, Present, Foreign}, "equal=1 repeated=2 doubted=1"},
		{[]Class{Required, Later}, "missing=1 doubted=1"},
		{[]Class{Required, Present, Later}, "equal=1"},
		{[]Class{Required, UnsureEarlier}, "unsure=1"},
		{[]Class{UnsureOptional, Present}, "unsure=1"},
		{[]Class{UnsureOptional, Earlier, Required}, "unsure=1"},
		{[]Class{UnsureOptional, Earlier, Present}, "repeated=1"},
		{[]Class{Optional, UnsureEarlier, Present}, "unsure=1"},
		{[]Class{Optional, UnsureEarlier, Required}, "missing=1"},
		{[]Class{Expirable}, "expired=1"},
		{[]Class{Expirable, Required}, "missing=1 expired=1"},
		{[]Class{Expirable, Required, Present}, "equal=1 expired=1"},
	} {
		records := newComparison(t, Options{})
		for _, class := range c.classes {
			records.Add(class, []byte("a"), nil)
		}
		if got, _ := report(t, records); got != c.want {
			t.Errorf("%v: got %q, want %q", c.classes, got, c.want)
		}
	}
}

// addWords adds records such as "ra1", which has a class, a content and a timestamp.
func addWords(c *Comparison, words string) *Comparison {
	classes := map[byte]Class{'r': Required, 'p': Present, 'l': Later}
	for word := range strings.FieldsSeq(words) {
		c.AddAt(classes[word[0]], []byte(word[1:2]), nil, int64(word[2]))
	}
	return c
}

func TestOnlyItsTimestampProvesALaterRecord(t *testing.T) {
	for words, want := range map[string]string{
		"ra1 la1":                     "equal=1",
		"ra1 ra2 ra3 pa2 la4 la3 la1": "equal=3",
		"ra1 la2":                     "missing=1 doubted=1",
		"ra1 ra3 pa3 la2":             "equal=1 missing=1 doubted=1",
		"ra1 ra2 la2 la3":             "missing=2 doubted=2",
	} {
		if got, _ := report(t, addWords(newComparison(t, Options{ComparesTimes: true}), words)); got != want {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}

func TestASecondComparisonDecidesOnTheSuspects(t *testing.T) {
	first, err := addWords(newComparison(t, Options{}), "ra1 la2").Report(t.Context(), new(verification.Output))
	if err != nil || !first.Suspects.NeedDecision() {
		t.Fatalf("got %+v and %v", first, err)
	}
	for words, want := range map[string]string{
		"ra1 pa2 rb3 lb4": "equal=1 changing=1",
		"ra1 ra2 pa2":     "equal=1 missing=1",
		"ra1 ra2 pa2 la3": "equal=1 missing=1 doubted=1",
	} {
		if got, _ := report(t, addWords(newComparison(t, Options{Previous: first.Suspects}), words)); got != want {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}

func TestAnyOtherDifferenceRulesASecondComparisonOut(t *testing.T) {
	for _, words := range []string{"ra1 pa1", "ra1 la2 rb1", "ra1 la2 pb1", "ra1 ra2 la3"} {
		first, err := addWords(newComparison(t, Options{}), words).Report(t.Context(), new(verification.Output))
		if err != nil || first.Suspects.NeedDecision() {
			t.Errorf("%s: got %+v and %v", words, first.Suspects, err)
		}
	}
}

func TestLastRowsOfAKey(t *testing.T) {
	classes := map[byte]Class{'r': Required, 'e': Expirable, 'p': Present, 'f': Foreign, 's': Later}
	// A word is a class and a value, or only a class for a tombstone.
	for rows, want := range map[string]string{
		"r1 p7 r2 p2":   "equal=1",
		"r1 p2 r2 p1":   "different=1",
		"r1 p1 p":       "missing=1",
		"r1 r p1":       "extra=1",
		"r1 r":          "",
		"r1 p1 f2":      "different=1 doubted=1",
		"e1":            "expired=1",
		"e1 p2":         "different=1",
		"r2 p1 s2 s3":   "equal=1",
		"r2 p1 s3":      "different=1",
		"compact r2 s3": "changing=1",
	} {
		rows, isCompacted := strings.CutPrefix(rows, "compact ")
		c := newComparison(t, Options{ByKey: true, IsCompacted: isCompacted})
		for word := range strings.FieldsSeq(rows) {
			c.AddRow(classes[word[0]], []byte("k"), append([]byte(nil), word[1:]...), []byte(word))
		}
		if got, _ := report(t, c); got != want {
			t.Errorf("%s: got %q, want %q", rows, got, want)
		}
	}
}

func TestAFullDiskIsAnError(t *testing.T) {
	c := New(Options{Dir: t.TempDir() + "/absent"})
	defer c.Close()
	c.Add(Required, nil, make([]byte, 1<<offsetBits))
	if _, err := c.Report(t.Context(), new(verification.Output)); err == nil || c.Err() == nil {
		t.Errorf("got %v and %v", err, c.Err())
	}
}
