package expression

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/row"
)

const scalars = `{"s":" Äb/c\u0026//İ ","t":"a/b","digits":"-17","n":200,"most":9223372036854775807,"f":12.5,"whole":3.0,` +
	`"long":0.99999999999999999999,"large":20000000000000000000,"d":19.90,"yes":true,"gone":null,"list":[1],"wrong":"x"}`

// shortcutForms are the expressions of each type. A capital letter after @ stands for an operand:
// T is a text, N a number, C a condition and A anything.
var shortcutForms = map[byte]struct{ leaves, forms []string }{
	'T': {
		[]string{"s", "t", "digits", "key", `""`, `"a/b"`, `"<"`},
		[]string{"lower(@T)", "upper(@T)", "trim(@T)", `split(@T, "/")[1]`, `split(@T, "/")[0]`, `split(@T, "//")[-1]`, `split(@T, "/")[-3]`,
			"(@T + @T)", "string(@A)", `regexExtract(@T, "(/|^)c(.)", 2)`, "(@C ? @T : @A)", "(@A ?? @T)", "(let x = @T; x + x)"},
	},
	'N': {
		[]string{"n", "most", "f", "whole", "long", "d", "offset", "0", "3", "0.1", "9223372036854775807"},
		[]string{"int(@N)", "int(@T)", "len(@T)", `len(split(@T, "/"))`, "(@N + @N)", "(@N - @N)", "(@N * @N)", "(@N / @N)", "(@N % @N)", "-(@N)",
			"decimal(@N)", "round(@N, 1)", "(@C ? @N : @N)", "(let y = @N; y * @N)"},
	},
	'C': {
		[]string{"yes", "true", "false"},
		[]string{"(@A == @A)", "(@N != @N)", "(@N < @N)", "(@T >= @T)", "(@C && @C)", "(@C || @C)", "not (@C)", "(@T contains @T)",
			`(@A in ["a/b", ""])`, `(@A not in [3, 200, "a/b"])`, "(@N in 0..300)"},
	},
	'A': {[]string{"gone", "missing", "nil", "large", "list", "wrong"}, []string{"@T", "@N", "@C"}},
}

// expand replaces the operands of a form by random expressions.
func expand(t *rapid.T, form string, depth int) string {
	before, after, found := strings.Cut(form, "@")
	if !found {
		return form
	}
	of := shortcutForms[after[0]]
	if rapid.IntRange(0, 19).Draw(t, "mistyped") == 7 {
		of = shortcutForms['A']
	}
	choices := of.forms
	if depth <= 0 || rapid.IntRange(0, 3).Draw(t, "leaf") == 0 {
		choices = of.leaves
	}
	return before + expand(t, rapid.SampledFrom(choices).Draw(t, "operand"), depth-1) + expand(t, after[1:], depth)
}

func scalarShapes() []format.Shape {
	declared := format.Shape{Format: format.JSON}
	for _, name := range strings.Fields("s t digits n most f whole long large d yes gone missing list wrong") {
		types := map[string]row.Type{"t": row.String, "n": row.Int, "f": row.Float, "whole": row.Int, "d": row.Decimal, "wrong": row.Int}
		declared.Fields.Columns = append(declared.Fields.Columns, row.Column{Name: name, Type: types[name]})
	}
	return []format.Shape{{Format: format.JSON}, declared}
}

// TestShortcutsAgreeWithMachine requires the machine's result and the machine's error of Eval.
func TestShortcutsAgreeWithMachine(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := expand(t, rapid.SampledFrom([]string{"let z = 1; @T", "let z = 1; @N", "let z = @A; @C", "[@T, @N, @A]"}).Draw(t, "root"), 3)
		for _, shape := range scalarShapes() {
			s := NewScope(shape)
			p, err := s.Compile(text)
			if err != nil || p.native != nil {
				continue
			}
			f := s.Frame(topicName)
			f.Load(&record.Record{Key: []byte("k\xff/"), Value: []byte(scalars), Offset: 7})
			describe := func(v row.Value, err error) string {
				return fmt.Sprintf("%s %q %s, %v", v.Kind(), v.Text(), show(v), err)
			}
			if got, want := describe(p.Eval(f)), describe(p.run(f)); got != want {
				t.Fatalf("%s: %s; the machine gives %s", text, got, want)
			}
		}
	})
}

func TestCommonExpressionsNeedNoMachine(t *testing.T) {
	for source, want := range map[string]string{
		`let hour = int(n / 7) % 24; hour > 3 ? "day" : "night"`: `"day"`, `split(t, "/")[1]`: `"b"`, `split(t, "/")[-2]`: `"a"`,
		`len(split(s, "/")) - 1`: "3", `lower(t) in ["a/b", "c"]`: "true", `[n, t, nil]`: `[200,"a/b",null]`, `len(trim(s))`: "8",
	} {
		s := NewScope(format.Shape{Format: format.JSON})
		p, err := s.Compile(source)
		if err != nil || p.shortcut == nil {
			t.Fatalf("%s has no shortcut: %v", source, err)
		}
		f := s.Frame(topicName)
		f.Load(&record.Record{Value: []byte(scalars)})
		if v, err := p.shortcut(f); err != nil || show(v) != want {
			t.Errorf("%s = %s, %v; want %s", source, show(v), err, want)
		}
	}
}

func TestDecodedMemberEndsWithItsRecord(t *testing.T) {
	s := NewScope(format.Shape{Format: format.JSON})
	p, err := s.Compile("a + b + b")
	if err != nil {
		t.Fatal(err)
	}
	f := s.Frame(topicName)
	for _, c := range [][2]string{{`{"a":"\n","b":"\t"}`, "\n\t\t"}, {`{"a":"x","b":"\r"}`, "x\r\r"}} {
		f.Load(&record.Record{Value: []byte(c[0])})
		if v, err := p.Eval(f); err != nil || string(v.Text()) != c[1] {
			t.Errorf("%s: %q, %v", c[0], v.Text(), err)
		}
	}
}
