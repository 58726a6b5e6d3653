package expression

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
)

func TestGuarded(t *testing.T) {
	for source, want := range map[string]string{
		`guarded(7 % n, n != 0)`:                 "7 % n gives null",
		`( guarded ( 7 % m , n != 0, ) )`:        "7 % m gives 3",
		`guarded(7 % n > 1, m > 0, absent)`:      "7 % n > 1 gives false",
		`guarded(map(["é,", n], 7 % n), m != 4)`: `map(["é,", n], 7 % n) gives null`,
		`guarded(sql("7 / n::INT"), n != 0)`:     `sql("7 / n::INT") gives null`,
		`guarded(7 % n, m == 4)`:                 "7 % n fails",
		`guarded(7 % n, 1 % n > 0)`:              "7 % n fails",
		`guarded(7 % n, m)`:                      "7 % n fails",
		`guarded(7 % n, "x")`:                    "1:16 a guard must be a condition",
		"guarded(n,\n  nothing(n))":              "2:3 ",
		`guarded(n)`:                             "1:1 guarded() takes",
		`1 + guarded(n, m)`:                      "1:5 guarded() takes",
		`n | guarded(m)`:                         "1:5 guarded() takes",
	} {
		for _, legacy := range []bool{false, true} {
			if got := tryGuarded(source, legacy); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %q, want %q", source, got, want)
			}
		}
	}
}

func tryGuarded(source string, legacy bool) string {
	scope := NewScope(format.Shape{Format: format.JSON})
	p, err := scope.Compile(source)
	var at *CompileError
	if errors.As(err, &at) {
		return fmt.Sprintf("%d:%d %s", at.Line, at.Column, at.Message)
	}
	if legacy {
		p = p.Legacy()
	}

	frame := scope.Frame(nil)
	frame.Load(&record.Record{Value: []byte(`{"n":0,"m":4}`)})
	v, err := p.Eval(frame)
	if err != nil {
		return p.Source() + " fails"
	}
	text, _ := v.AppendJSON(nil)
	return p.Source() + " gives " + string(text)
}
