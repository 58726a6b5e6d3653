package aggregate

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/row"
)

// layout is that of the bench's operator.
func (b *bench) layout() *Layout {
	l := *b.op.fold.layout
	l.Fields = slices.Clone(l.Fields)
	return &l
}

// stored is the time at which the old state was stored.
const stored = 5_000

// takeOver fills the tables with the state of another operator.
func (b *bench) takeOver(from *bench) error {
	m := NewMigration(from.layout(), b.layout())
	m.Since(time.UnixMilli(stored), time.UnixMilli(stored))
	for name, table := range from.tables {
		for key, value := range table.rows {
			owner, err := RecordKey(name, []byte(key))
			if err != nil || !strings.HasPrefix(string(owner), "key-") || len(owner) != 5 {
				return fmt.Errorf("table %s: %q belongs to %q, %w", name, key, owner, err)
			}
			value, keep, err := m.Value(name, 0, []byte(key), value)
			if err != nil {
				return err
			}
			if keep {
				b.tables[name].rows[key] = slices.Clone(value)
			}
		}
	}
	if clock, value := m.Clock(); value != nil {
		b.tables[clock].rows[""] = value
	}
	return nil
}

// drawFunctions are some of the functions over v in any order.
func drawFunctions(t *rapid.T, of []string, label string) []string {
	all := rapid.Permutation(of).Draw(t, label)
	return all[:rapid.IntRange(1, len(all)).Draw(t, label+" count")]
}

// TestStateGoesOnInAnotherLayout changes random aggregates into others. A kept field must continue
// unaffected. A new field must cover only the later records.
func TestStateGoesOnInAnotherLayout(t *testing.T) {
	numbers := []string{"count()", "sum(v)", "min(v)", "max(v)", "avg(v)", "first(v)", "last(v)", "count_distinct(v)",
		"approx_distinct(v)", "percentile(v, 50)", "stddev(v)", "collect(v, 3)"}
	texts := []string{"count()", "min(v)", "max(v)", "first(v)", "last(v)", "count_distinct(v)"}
	rapid.Check(t, func(rt *rapid.T) {
		functions, values := numbers, []string{"1", "2", "-7", "0.5", "null"}
		if rapid.Bool().Draw(rt, "texts") {
			functions, values = texts, []string{`"a"`, `"pear"`, `""`, `{"x":1}`, "3", "null"}
		}
		before := newBench(t, rapid.Bool().Draw(rt, "before at checkpoints"), drawFunctions(rt, functions, "before")...)
		chosen := drawFunctions(rt, functions, "after")
		after := newBench(t, rapid.Bool().Draw(rt, "after at checkpoints"), chosen...)
		always, since := newBench(t, true, chosen...), newBench(t, true, chosen...)
		feed := func(label string, to ...*bench) {
			for range rapid.IntRange(1, 20).Draw(rt, label) {
				key := fmt.Sprintf("key-%d", rapid.IntRange(0, 2).Draw(rt, "key"))
				value := `{"v":` + rapid.SampledFrom(values).Draw(rt, "value") + `}`
				for _, b := range to {
					b.feed(key, value)
				}
			}
		}
		feed("records before", before, always)
		if err := after.takeOver(before); err != nil {
			rt.Fatal(err)
		}
		feed("records after", after, always, since)
		for i, c := range after.layout().Fields {
			want := since
			if slices.ContainsFunc(before.layout().Fields, func(f Field) bool { return f.Name == c.Name }) {
				want = always
			}
			for key := range after.tables[valuesTable].rows {
				if got, want := after.value(key, i), want.value(key, i); got != want {
					rt.Errorf("%s of %s is %s, want %s", c.Name, key, got, want)
				}
			}
		}
	})
}

// value is what a column has for a key; a key that was never seen has what a new one has.
func (b *bench) value(key string, column int) string {
	f, stored := b.op.fold, b.tables[valuesTable].rows[key]
	if stored == nil {
		stored = make([]byte, f.emptySize())
	}
	results := make([]row.Value, len(f.layout.Fields))
	if err := f.accumulators.Results(stored[f.header.size:], results); err != nil {
		b.t.Fatal(err)
	}
	text, err := results[column].AppendJSON(nil)
	if err != nil {
		b.t.Fatal(err)
	}
	return string(text)
}

func TestFieldsFit(t *testing.T) {
	field := func(text string) Field {
		function, typ, _ := strings.Cut(text, " ")
		return Field{Name: "f", Function: function, Type: typ}
	}
	for text, want := range map[string]Fit{
		"sum int > sum int": Always, "sum int > sum float": Always, "sum float > sum int": Never,
		"sum any > sum int":    Checked,
		"max string > max any": Always, "max string > max int": Never, "sum int > avg int": Never,
		"count > count bool":                         Always,
		"count_distinct int > count_distinct string": Never, "count_distinct any > count_distinct int": Always,
		"later int > later int": Never,
	} {
		was, is, _ := strings.Cut(text, " > ")
		if got := field(was).Fits(field(is)); got != want {
			t.Errorf("%s: %d, want %d", text, got, want)
		}
	}
}

// TestValuesAreChecked: what was of any type and gets one must have it.
func TestValuesAreChecked(t *testing.T) {
	from := &Layout{Fields: []Field{{Name: "last", Function: "last", Type: "any"}}}
	m := NewMigration(from, &Layout{Fields: []Field{{Name: "last", Function: "last", Type: "int"}}})
	for _, c := range []struct {
		v    row.Value
		fits bool
	}{{row.Value{}, true}, {row.OfInt(3), true}, {row.OfFloat(0.5), false}, {row.OfBool(true), false}} {
		value := make([]byte, row.FixedSize)
		c.v.PutFixed(value)
		if _, keep, err := m.Value(valuesTable, 0, []byte("k"), value); keep != c.fits || (err == nil) != c.fits {
			t.Errorf("%v: kept %t, %v", c.v, keep, err)
		}
	}
	if _, _, err := m.Value(valuesTable, 0, []byte("k"), []byte("short")); err == nil {
		t.Error("a value of another length is taken")
	}
}

// TestAnotherKindOfTime finds all keys, also where the input is behind by more than their ttl.
func TestAnotherKindOfTime(t *testing.T) {
	lives := func(by TimeKind) Options {
		return Options{
			Lifetime: &Lifetime{TTL: testTTL * time.Millisecond, By: by},
			Now:      func() time.Time { return time.UnixMilli(stored) }, Groups: 8, Owns: ownsAll,
		}
	}
	event := newBenchOn(t, map[string]*memory{}, lives(EventTime), "count()")
	event.feedAt(stored-5*testTTL, "key-1", `{}`)
	processing := newBenchOn(t, map[string]*memory{}, lives(ProcessingTime), "count()")
	if LayoutOf(nil, false, lives(EventTime).Lifetime).Bytes() == LayoutOf(nil, false, lives(ProcessingTime).Lifetime).
		Bytes() {
		t.Error("the state is taken over as it is")
	}
	if err := processing.takeOver(event); err != nil {
		t.Fatal(err)
	}
	late := lives(ProcessingTime)
	late.Now = func() time.Time { return time.UnixMilli(stored + 10*testTTL) } // it took long to take the state over
	if got := newBenchOn(t, processing.tables, late, "count()").feedAt(stored-5*testTTL+1, "key-1", `{}`); got != "2" {
		t.Errorf("count %s, want 2", got)
	}
}

// TestWhatWasOverStaysOver where the lifetime goes, though the store still has it.
func TestWhatWasOverStaysOver(t *testing.T) {
	for by, keeps := range map[TimeKind]int64{ProcessingTime: testTTL, EventTime: 2 * testTTL} { // for late records
		before := &mortals{by: by, now: 1e12, keys: map[string]*lived{}, seen: map[string]expiry.Use{}}
		before.open(t)
		before.feedAt(before.now, "key-1", `{"v":"x"}`)
		value := before.tables[valuesTable].rows["key-1"]
		m := NewMigration(before.layout(), newBench(t, false, "count()").layout())
		for group, now := range map[record.KeyGroup]int64{1: before.now + testTTL - 1, 2: before.now + testTTL} {
			times := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(now)), uint64(now-keeps+1))
			if _, keep, err := m.Value(before.layout().Life.table(), group, nil, times); keep || err != nil {
				t.Errorf("%s: the time of a key group goes on: %v, %v", by, keep, err)
			}
		}
		for group, want := range map[record.KeyGroup]bool{1: true, 2: false, 3: true} {
			if _, keep, err := m.Value(valuesTable, group, []byte("key-1"), value); keep != want || err != nil {
				t.Errorf("%s, key group %d: %v, %v, want %v", by, group, keep, err, want)
			}
		}
	}
}

func TestAnEditOfFinalAtIsRefusedWhileKeysHaveTimers(t *testing.T) {
	layout := func(finalAt string) *Layout {
		l := &Layout{Form: thirdForm, Life: new(Lifetime)}
		l.FinalAt = finalAt
		return l
	}
	for _, was := range []string{"", "a", "b"} {
		for _, is := range []string{"", "a", "b"} {
			if refusal := layout(is).Compare(layout(was)).Refusal; (refusal == "") != (was == is) {
				t.Errorf("from %q to %q: the refusal is %q", was, is, refusal)
			}
		}
	}
}
