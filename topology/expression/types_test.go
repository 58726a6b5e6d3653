package expression

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/row"
)

func scopeOfTypes(types map[string]*scalar.Type) *Scope {
	shape := format.Shape{Format: format.JSON}
	for name, t := range types {
		shape.Fields.Columns = append(shape.Fields.Columns, row.Column{Name: name, Type: scalar.Storage(t)})
		shape.Types.Value = scalar.With(shape.Types.Value, t, name)
	}
	return NewScope(shape)
}

func evalOnJSON(s *Scope, p *Program, value string) (row.Value, error) {
	f := s.Frame(nil)
	f.Load(&record.Record{Value: []byte(value)})
	return p.Eval(f)
}

func TestEveryResultFitsItsPrecision(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	var build func(depth int) string
	build = func(depth int) string {
		if depth == 0 {
			return pick("a", "a", "b", "value.b", "n", "9", "1.1", "0.007", "1e3")
		}
		form := pick("(X + Y)", "(X - Y)", "(X * Y)", "(X / Y)", "(X % Y)", "(-X)", "(X ?? Y)", "(n > 0 ? X : Y)", "abs(X)",
			"max(X, Y)", "round(X, 1)", "roundHalfEven(X, 4)", "ceil(X)", "floor(X)", "decimal(X)", "int(X)", "X")
		return strings.NewReplacer("X", build(depth-1), "Y", build(random.IntN(depth))).Replace(form)
	}
	s, checked := scopeOfTypes(map[string]*scalar.Type{
		"a": {Kind: schema.Decimal, Precision: 4, Scale: 2}, "b": {Kind: schema.Decimal, Precision: 3, Scale: 3},
		"n": {Kind: schema.Int},
	}), 0
	for range 600 {
		p, err := s.Compile(build(1 + random.IntN(3)))
		if err != nil || p.StaticType().Precision == 0 {
			continue
		}
		for range 12 {
			value := fmt.Sprintf(`{"a":%s,"b":%s,"n":%s}`,
				pick("99.99", "-99.99", "0.01", "7"), pick("0.999", "-0.999", "0.001"), pick("9223372036854775807", "-1", "3"))
			v, err := evalOnJSON(s, p, value)
			if err != nil {
				continue
			}
			checked++
			whole, fraction, _ := strings.Cut(strings.TrimLeft(string(v.AppendPlain(nil)), "-0"), ".")
			if want := p.StaticType(); len(whole) > want.Precision-want.Scale || len(fraction) > want.Scale {
				t.Fatalf("%s is %s for %s, which is no decimal(%d,%d)", p.Source(), v.Text(), value, want.Precision, want.Scale)
			}
		}
	}
	if checked < 3000 {
		t.Errorf("only %d results had a precision", checked)
	}
}

func TestTimesAreComparedAsTimes(t *testing.T) {
	at := &scalar.Type{Kind: schema.Timestamp, Scale: 3}
	s := scopeOfTypes(map[string]*scalar.Type{
		"at": at, "none": at, "day": {Kind: schema.Date}, "far": {Kind: schema.Date}, "text": {Kind: schema.String},
		"list": {Kind: schema.List, Element: at},
	})
	s.CompareAsTimes(func(Comparison) bool { return true })
	const value = `{"at":"2026-01-31T00:00:00.000Z","day":"2026-01-31","far":"+12026-01-31",` +
		`"text":"2026-01-31T01:00:00+01:00","list":["2026-01-31T00:00:00.000Z"]}`
	for _, condition := range []string{
		`at == day`, `text == at`, `!(value.at != text)`, `(none ?? at) >= text`, `list[0] == text`,
		`at < "2026-01-31T00:00:00.000001Z"`, `"2026-01-31T00:30:00+01:00" < at <= "2026-01-31"`,
		`at in ["2020-01-01", text]`, `!(at not in ["2026-01-31"])`, `at not in []`, `none in [nil]`,
		`day < far && far < "infinity" && far > "-infinity"`, `none == nil && none != at`,
		`day > "2026-01" && day < "2026-02"`, `text != "2026-01-31"`,
	} {
		for _, source := range []string{condition, "all([1], " + condition + ")"} { // instructions, and the machine
			p, err := s.Compile(source)
			if err != nil {
				t.Fatalf("%s: %v", source, err)
			}
			for _, p := range []*Program{p, p.Legacy()} {
				if v, err := evalOnJSON(s, p, value); err != nil || !v.Bool() || p.Type() != row.Bool {
					t.Errorf("%s is %v, %v", source, v.Go(), err)
				}
			}
		}
	}
}
