package topology

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/verb"
)

// compiled is a pipeline of a count by key, changed.
func compiled(t *testing.T, change func(*Spec)) *Blueprint {
	t.Helper()
	spec := Spec{
		Job: "job",
		Sources: []SourceSpec{
			{
				Name: "in", Topic: "in", Format: "json",
				Fields: []NamedText{{Name: "page", Text: "string"}, {Name: "ms", Text: "int"}},
			},
		},
		Operators: []OperatorSpec{
			{Name: "quick", From: []string{"in"}, Args: spectest.Filter("ms < 10")},
			{
				Name: "per_page", From: []string{"quick"}, Key: "page",
				Args: spectest.Aggregate("views", "count()", "ms", "sum(ms)"),
			},
		},
		Sinks: []SinkSpec{{Name: "out", Topic: "out", From: []string{"per_page"}}},
	}
	if change != nil {
		change(&spec)
	}
	graph, faults := Compile(spec)
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return graph.Blueprint()
}

func TestBlueprintReadsBack(t *testing.T) {
	b := compiled(t, nil)
	got, err := ParseBlueprint([]byte(b.Text()))
	if err != nil ||
		!reflect.DeepEqual([]any{got.Sources, got.Operators, got.Sinks}, []any{b.Sources, b.Operators, b.Sinks}) {
		t.Errorf("read back as %+v, %v", got, err)
	}
	for _, other := range []string{`{"per_page":"views=count;"}`, strings.Replace(b.Text(), `"key"`, `"window"`, 1), ""} {
		if _, err := ParseBlueprint([]byte(other)); err == nil {
			t.Errorf("%s is taken", other)
		}
	}
}

// TestStateOfAnotherFormIsNotRead, but given up where somebody says so.
func TestStateOfAnotherFormIsNotRead(t *testing.T) {
	was := compiled(t, nil)
	was.Operators[1].State.Form = 0
	got := Compare(was, compiled(t, nil), func(string) bool { return false })[1]
	if !got.Empty || len(got.Losses()) != 1 || got.Changes[0].Fate != verb.Incompatible {
		t.Errorf("it is %+v", got)
	}
}

// TestCompare holds the fate of each operator and field, an asterisk where state is lost.
func TestCompare(t *testing.T) {
	never := func(string) bool { return false }
	for name, c := range map[string]struct {
		change func(*Spec)
		want   string
	}{
		"nothing": {nil, "quick:kept per_page:kept"},
		"another filter, and an expression": {func(s *Spec) {
			s.Operators[0].Args[0].Text, s.Operators[1].Args[0].Items[1].Text = "ms < 20", "sum(ms + 1)"
		}, "quick:kept per_page:kept per_page.ms:kept per_page.ms:kept! per_page.views:kept! per_page.ms:kept!"},
		"the key is set upstream": {func(s *Spec) { s.Operators[0].Key = "page" }, "quick:kept per_page:kept"},
		"another order": {func(s *Spec) {
			a := s.Operators[1].Args[0].Items
			a[0], a[1] = a[1], a[0]
		}, "quick:kept per_page:migrated"},
		"emitted at checkpoints": {withOptions(1, "emit", "on_checkpoint"), "quick:kept per_page:migrated"},
		"keys with a ttl":        {withOptions(1, "ttl", "24h"), "quick:kept per_page:migrated"},
		"a field more and one less": {func(s *Spec) {
			s.Operators[1].Args[0].Items[1] = verb.Arg{Name: "slowest", Text: "max(ms)"}
		},
			"quick:kept per_page:migrated per_page.slowest:new per_page.slowest:new! per_page.ms:dropped*"},
		"another function": {
			func(s *Spec) { s.Operators[1].Args[0].Items[1].Text = "avg(ms)" },
			"quick:kept per_page:migrated per_page.ms:incompatible*",
		},
		"another key": {func(s *Spec) { s.Operators[1].Key = "ms" }, "quick:kept per_page:incompatible*"},
		"renamed": {func(s *Spec) {
			s.Operators[1].Name, s.Operators[1].Previously, s.Sinks[0].From = "pages", "per_page", []string{"pages"}
		}, "quick:kept pages:kept"},
		"renamed without a word": {func(s *Spec) { s.Operators[1].Name, s.Sinks[0].From = "pages", []string{"pages"} },
			"quick:kept pages:new per_page:dropped*"},
		"no state any more": {func(s *Spec) {
			s.Operators[1].Key, s.Operators[1].Args = "", spectest.Filter("ms > 0")
		}, "quick:kept per_page:dropped*"},
	} {
		var got []string
		for _, tr := range Compare(compiled(t, nil), compiled(t, c.change), never) {
			for _, change := range tr.Changes {
				text := fmt.Sprintf("%s.%s:%s", change.Operator, change.Field, change.Fate)
				if change.Loses {
					text += "*"
				}
				if change.Warning {
					text += "!"
				}
				got = append(got, strings.Replace(text, ".:", ":", 1))
			}
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// TestValuesOfAnotherFormat are other keys, where the whole value is the key.
func TestValuesOfAnotherFormat(t *testing.T) {
	keyed := func(key, format string) *Blueprint {
		graph, faults := Compile(Spec{
			Job: "job", Sources: []SourceSpec{
				{Name: "in", Topic: "in", Format: format}, {Name: "other", Topic: "other", Format: format},
			},
			Operators: []OperatorSpec{
				{Name: "some", From: []string{"in"}, Args: spectest.Filter("partition > 0")},
				{Name: "n", From: []string{"some"}, Key: key, Args: spectest.Aggregate("n", "count()")},
			},
			Sinks: []SinkSpec{
				{Name: "out", Topic: "out", From: []string{"n"}}, {Name: "copy", Topic: "copy", From: []string{"other"}},
			},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		return graph.Blueprint()
	}
	for _, c := range []struct {
		key, was, is string
		loses        bool
	}{
		{"value", "raw", "json", true}, {"value", "json", "int64", true}, {"value", "raw", "string", false},
		{"value", "json", "json", false},
		{"key", "raw", "json", false}, {"value[0:2]", "string", "json", true},
	} {
		for _, same := range []bool{false, true} {
			got := Compare(keyed(c.key, c.was), keyed(c.key, c.is), func(string) bool { return same })[1]
			if got.Empty != (c.loses && !same) {
				t.Errorf("by %s, from %s to %s, said to be the same: %v: %+v", c.key, c.was, c.is, same, got.Changes)
			}
		}
	}
}

// withOptions returns an edit that gives operator i further options.
func withOptions(i int, pairs ...string) func(*Spec) {
	return func(s *Spec) { s.Operators[i].Args = spectest.With(s.Operators[i].Args, pairs...) }
}

func TestPreviouslyIsANameOfBefore(t *testing.T) {
	count := spectest.Aggregate("n", "count()")
	_, faults := Compile(Spec{
		Job: "job", Sources: []SourceSpec{{Name: "in", Topic: "in"}},
		Sinks: []SinkSpec{{Name: "out", Topic: "out", From: []string{"a"}}},
		Operators: []OperatorSpec{
			{Name: "a", Previously: "b", From: []string{"in"}, Key: "key", Args: count},
			{Name: "b", Previously: "old", From: []string{"in"}, Key: "key", Args: count},
			{Name: "c", Previously: "old", From: []string{"in"}, Key: "key", Args: count},
		},
	})
	if len(faults) != 2 || faults[0].Path != "operators.a.previously" || faults[1].Path != "operators.c.previously" {
		t.Errorf("faults: %v", faults)
	}
}

// TestCompareTellsOfLifetimes, which give no state up by themselves.
func TestCompareTellsOfLifetimes(t *testing.T) {
	ttl := func(ttl, by string) func(*Spec) {
		return withOptions(1, "ttl", ttl, "ttl_time", by)
	}
	for _, c := range []struct {
		was, is func(*Spec)
		fate    verb.Fate
		says    string
	}{
		{nil, ttl("24h", ""), verb.Migrated, "keys now have a TTL of 1d of event time"},
		{ttl("24h", ""), nil, verb.Migrated, "keys no longer expire; the TTL was 1d of event time"},
		{
			ttl("24h", ""), ttl("1h", "processing"), verb.Migrated,
			"the TTL was 1d of event time and is now 1h of processing time",
		},
		{ttl("24h", ""), ttl("1440m", "event"), verb.Kept, "its state is restored"},
	} {
		got := Compare(compiled(t, c.was), compiled(t, c.is), func(string) bool { return false })[1].Changes[0]
		if got.Fate != c.fate || got.Loses || !strings.Contains(got.Reason, c.says) {
			t.Errorf("%+v, want %s: %s", got, c.fate, c.says)
		}
	}
}

// TestLifetimeFaults come all at once.
func TestLifetimeFaults(t *testing.T) {
	count := spectest.Aggregate("n", "count()")
	_, faults := Compile(Spec{
		Job: "job", Sources: []SourceSpec{{Name: "in", Topic: "in"}},
		Sinks: []SinkSpec{{Name: "out", Topic: "out", From: []string{"a"}}},
		Operators: []OperatorSpec{
			{Name: "a", From: []string{"in"}, Key: "key", Args: spectest.With(count, "ttl", "a day")},
			{Name: "b", From: []string{"in"}, Key: "key", Args: spectest.With(count, "ttl", "10ms", "ttl_time", "wall")},
			{Name: "c", From: []string{"in"}, Key: "key", Args: spectest.With(count, "ttl_time", "event")},
			{Name: "d", From: []string{"in"}, Args: spectest.With(spectest.Filter("true"), "ttl", "24h")},
		},
	})
	var got []string
	for _, f := range faults {
		got = append(got, f.Path)
	}
	const want = "operators.a.ttl operators.b.ttl_time operators.b.ttl operators.c.ttl_time operators.d.ttl"
	if strings.Join(got, " ") != want {
		t.Errorf("faults %v, want %s", faults, want)
	}
	if text := faults[0].Message; !strings.Contains(text, "from 1s to 2562047h") {
		t.Errorf("the longest ttl is not named: %s", text)
	}
}
