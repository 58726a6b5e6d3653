package topology

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
)

// TestKeyForm gives records keys by an expression, and finds these keys again by what a person types.
func TestKeyForm(t *testing.T) {
	for _, c := range []struct {
		key, value, typed string
		stored, shown     string
	}{
		{"page", `{"page":"/home"}`, "/home", "/home", `"/home"`},
		{"page", `{"page":17}`, "17", "17", `"17"`},
		{"id", `{"id":17}`, "017", "17", "17"},
		{"price", `{"price":2}`, "2.0", "2", "2"},
		{"id > 5", `{"id":17}`, "true", "true", "true"},
		{"[id, page]", `{"id":17,"page":"a<b"}`, ` [ 17, "a<b" ]`, `[17,"a\u003cb"]`, `[17,"a\u003cb"]`},
		{"{id: id}", `{"id":17}`, `{"id": 17}`, `{"id":17}`, `{"id":17}`},
		{"tags", `{"tags":["a", "b"]}`, `["a", "b"]`, `["a","b"]`, `"[\"a\",\"b\"]"`},
		{"page", `{"page":1234567890123456.780}`, "1234567890123456.780", "1234567890123456.78", `"1234567890123456.78"`},
		{"decimal(page)", `{"page":"19.90"}`, "19.900", "19.9", "19.9"},
		{`page + "/" + string(id)`, `{"id":17,"page":"x"}`, "x/17", "x/17", `"x/17"`},
	} {
		g := graphBy(t, c.key)
		form := g.KeyForm(&g.Blueprint().Operators[0])
		if got := keyOf(t, g, c.value); got != c.stored {
			t.Errorf("%s of %s is %s, want %s", c.key, c.value, got, c.stored)
		}
		keys, err := form.Parse(c.typed)
		found := false
		for _, k := range keys {
			found = found || string(k) == c.stored
		}
		if shown, ok := form.AppendJSON(nil, []byte(c.stored)); !found || !ok || string(shown) != c.shown {
			t.Errorf("%s: %s stands for %s, %v, want %s; it is shown as %s, want %s",
				c.key, c.typed, keys, err, c.stored, shown, c.shown)
		}
	}
	g := graphBy(t, "id")
	if _, err := g.KeyForm(&g.Blueprint().Operators[0]).Parse("x"); err == nil {
		t.Error("a word is the key of an operator by int")
	}
	g = graphBy(t, "[id]")
	if _, err := g.KeyForm(&g.Blueprint().Operators[0]).Parse("17"); err == nil {
		t.Error("a number is the key of an operator by list")
	}
	changed := g.Blueprint().Operators[0]
	changed.Key = "page"
	if keys, err := g.KeyForm(&changed).Parse("17"); err != nil || fmt.Sprintf("%s", keys) != "[17]" {
		t.Errorf("a key of before the pipeline was changed: %s, %v", keys, err)
	}
	if shown, ok := (KeyForm{}).AppendJSON(nil, []byte{0xff, 0}); ok {
		t.Errorf("bytes that are no text are shown as %s", shown)
	}
}

func graphBy(t *testing.T, key string) *Graph {
	t.Helper()
	g, faults := Compile(Spec{
		Job: "job",
		Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "json", Fields: []NamedText{
			{Name: "id", Text: "int"}, {Name: "price", Text: "float"}, {Name: "page", Text: "any"}, {Name: "tags", Text: "any"},
		}}},
		Operators: []OperatorSpec{
			{Name: "count", From: []string{"in"}, Key: key, Args: spectest.Aggregate("n", "count()")},
		},
		Sinks: []SinkSpec{{Name: "out", Topic: "out", From: []string{"count"}}},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	return g
}

// keyOf is the key under which the state of a record lies.
func keyOf(t *testing.T, g *Graph, value string) string {
	t.Helper()
	plan, err := NewPlan(g, Partitions{"in": 1, "out": 1}, 1)
	if err != nil {
		t.Fatal(err)
	}
	r := newRunner(t, plan)
	if err := r.feed(0, 0, "", value); err != nil {
		t.Fatal(err)
	}
	for key := range r.table("0/count/values").rows {
		_, key, _ = strings.Cut(key, "/")
		return key
	}
	t.Fatalf("%s has left no state", value)
	return ""
}
