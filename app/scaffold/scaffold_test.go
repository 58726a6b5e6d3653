package scaffold

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"unicode/utf8"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
)

func describe(t *testing.T, values ...string) *Source {
	t.Helper()
	var sample []*scan.Record
	for _, v := range values {
		sample = append(sample, &scan.Record{Value: []byte(v)})
	}
	s, err := Describe(t.Context(), nil, "t", sample)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestInferredTypes(t *testing.T) {
	s := describe(t,
		`{"i":1,"f":1,"b":true,"s":"1","mixed":1,"none":null,"o":{},"two":1.50,"unitPrice":2,"fee":"0.1","tax_id":7,`+
			`"big":99999999999999999999}`,
		`{"i":null,"f":0.125,"mixed":"x","tax":"high","4155550100":1}`, "not JSON")
	want := "[{i int} {f float} {b bool} {s string} {mixed any} {none any} {o any} {two decimal} {unitPrice " +
		"decimal} {fee decimal} " +
		"{tax_id int} {big decimal} {tax string}]"
	if got := fmt.Sprint(s.Fields); got != want || s.Omitted != 1 {
		t.Errorf("got %s and %d omitted, want %s", got, s.Omitted, want)
	}
	if s := describe(t, append(slices.Repeat([]string{`{"a":1}`}, 10), `{"alice":1}`)...); len(s.Fields) != 1 {
		t.Errorf("a name of one record is in %v", s.Fields)
	}
}

func TestUnfitValues(t *testing.T) {
	const change = `{"op":"c","source":{},"before":null,"after":{"id":1}}`
	for _, c := range []struct {
		usual, odd string
		want       int
	}{
		{`{"a":1}`, `{}`, 0}, {`{"a":1}`, "1", 1}, {"[1]", "{}", 0}, {"[1]", "text", 1}, {"text", "{}", 0},
		{change, `{"id":1}`, 1},
	} {
		if s := describe(t, c.usual, c.usual, c.odd); s.Unfit != c.want || (s.UnfitWarning() != nil) != (c.want > 0) {
			t.Errorf("%s among %s: %d unfit, warning %v", c.odd, c.usual, s.Unfit, s.UnfitWarning())
		}
	}
}

// FuzzFieldNames checks that the pipeline is valid and copies the field, unless it leaves it out.
func FuzzFieldNames(f *testing.F) {
	kept := []string{
		"a b", "@timestamp", "timestamp", "value", "nil", "in", "len", "count", "null", "no", "${HOME}", "$env",
		"a'b\"c\\", "x: [y", "# z", "*a", "<<",
		"😀", "1", "a.b",
	}
	for _, name := range append(kept, "", "a\nsinks: {}", "\x1b[2J", "\u2028\u0085") {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if !utf8.ValidString(name) {
			return
		}
		value, _ := json.Marshal(map[string]int{name: 7})
		s := describe(t, string(value))
		text := s.Pipeline(Connection{Brokers: []string{"b:1"}})
		c, err := config.Parse("p.yaml", text, nil)
		if err != nil || len(s.Fields) == 0 && slices.Contains(kept, name) {
			t.Fatalf("%q: %v\n%s", name, err, text)
		}
		if len(s.Fields) == 0 {
			return
		}
		column, scope := c.Spec.Operators[0].Arg("map").Items[0], expression.NewScope(c.Graph.Sources[0].Shape)
		program, err := scope.Compile(column.Text)
		if err != nil {
			t.Fatal(err)
		}
		frame := scope.Frame(func(int32) string { return "t" })
		frame.Load(&record.Record{Value: value})
		got, err := program.Eval(frame)
		if json, _ := got.AppendCanonical(nil); err != nil || column.Name != name || string(json) != "7" {
			t.Errorf("%q: column %q is %s, %v", name, column.Name, json, err)
		}
	})
}
