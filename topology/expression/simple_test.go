package expression

import (
	"testing"

	"github.com/weirstream/weir/record"
)

// The machine has another result or another error for most of these expressions.
func TestSimpleExpressionsKeepTheirRules(t *testing.T) {
	const document = `{"n":"x","m":1,"e":1.50,"yes":true,"s":"a","":7,"o":{"b":2.50,"a":1}}`
	for _, c := range []struct{ source, want, legacy string }{
		{"yes || n > 1", "true", "true"},
		{"yes && m", "a condition is of type int, want bool", "a condition is of type int, want bool"},
		{"s.a", "a value of type string has no field a", "a value of type string has no field a"},
		{"o", `{"b":2.50,"a":1}`, `{"b":2.50,"a":1}`},
		{`value[""] + 1`, "8", "8"},
		{"e", "1.50", "1.5"},
		{"o.b", "2.50", "2.5"},
		{"string(t)", "null", `"<nil>"`},
		{"m in 0..o.a", "true", "true"},
	} {
		s := NewScope(oddShapes()[1])
		p, err := s.Compile(c.source)
		if err != nil || !p.simple {
			t.Fatalf("%s is not simple: %v", c.source, err)
		}

		f := s.Frame(topicName)
		f.Load(&record.Record{Value: []byte(document)})
		for program, want := range map[*Program]string{p: c.want, p.Legacy(): c.legacy} {
			v, err := program.general(f)
			got := show(v)
			if err != nil {
				got = err.Error()
			}
			if got != want {
				t.Errorf("%s (legacy: %t) gives %s, want %s", c.source, program.isLegacy, got, want)
			}
		}
	}
}
