package function

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/topology/row"
)

// specialChecker returns a function that compares the special form of a call with Apply, and reports
// whether that form took the value.
func specialChecker(t *testing.T, name string, constants ...row.Value) func(row.Value) bool {
	operands := []Operand{{}}
	for _, v := range constants {
		operands = append(operands, Operand{Constant: v})
	}
	call, err := Find(name).Bind(operands)
	if err != nil || call.Specialize() == nil {
		return func(row.Value) bool { return false }
	}
	special := call.Specialize()
	return func(v row.Value) bool {
		got, ok := special(append([]row.Value{v}, constants...))
		if want, err := call.Apply(append([]Arg{{Value: v}}, call.constants[1:]...)); ok && (err != nil || got != want) {
			t.Fatalf("%s(%v, %v) gives %v, want %v, %v", name, v, constants, got, want, err)
		}
		return ok
	}
}

func TestRememberedPeriodsEndWithTheirText(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, name := range []string{"UTC", "Europe/Berlin", "Australia/Lord_Howe", "America/St_Johns", "Africa/Monrovia"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, letter := range formattedDirectives {
			check := specialChecker(t, "formatTime", row.OfString("%"+string(letter)), row.OfString(name))
			for _, year := range []int{1971, 2006, 2100} {
				_, change := time.Date(year, 6, 1, 0, 0, 0, 0, zone).ZoneBounds()
				for range 100 {
					reach := int64(1) << random.IntN(28)
					at := max(change.UnixMilli(), 1<<28) + random.Int64N(2*reach) - reach
					if check(row.OfInt(at)) == strings.ContainsRune("LfN", letter) {
						t.Fatalf("%%%c takes the wrong path", letter)
					}
				}
			}
		}
	}
}

// checkWithConstants compares a result with that of a call in which all but the text are literals.
func checkWithConstants(t *testing.T, name string, values []row.Value, want row.Value, wantOK bool) {
	t.Helper()
	operands := make([]Operand, len(values))
	for i := 1; i < len(values); i++ {
		operands[i].Constant = values[i]
	}
	call, err := Find(name).Bind(operands)
	if err != nil {
		return
	}
	if got, ok := call.Specialize()(values); ok != wantOK || ok && got != want {
		t.Fatalf("%s%v gives %v, %v with literals; want %v, %v", name, values, got, ok, want, wantOK)
	}
}

// The cheaper form must take exactly the calls that have a result, and arguments that are not null.
func TestCachedPatternsAgreeWithApply(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	join := func(parts []string, most int) row.Value {
		text := ""
		for range random.IntN(most + 1) {
			text += parts[random.IntN(len(parts))]
		}
		return row.OfString(text)
	}
	parts := strings.Fields(`a b & ^ $ . | ( (&|^) ([^&]*) (a|ab)? (?P<x>[ab]+) \w*? (?i:A) ((a)|b) [^é] (|a) \b`)
	odd := []row.Value{{}, row.OfInt(1), row.OfBool(true), row.OfString(strings.Repeat("a", maxCompiled+1))}
	groups := []row.Value{row.OfInt(0), row.OfInt(1), row.OfInt(2), row.OfString("x")}
	replacements := []row.Value{row.OfString(""), row.OfString("-"), row.OfString("<$1$$${x}>")}

	for name, thirds := range map[string][]row.Value{
		"regexExtract": groups, "regexExtractAll": groups, "regexReplace": replacements, "regexSplit": nil,
	} {
		call, err := Find(name).Bind(make([]Operand, 2+min(len(thirds), 1)))
		if err != nil {
			t.Fatal(err)
		}
		special := call.Specialize()
		for i := range 3000 {
			values := []row.Value{join(strings.Split("aaabbb&&Aé\n\"\xff", ""), 9), join(parts, 3)}
			if thirds != nil {
				values = append(values, thirds[random.IntN(len(thirds))])
			}
			if i%10 == 0 {
				values[random.IntN(len(values))] = odd[random.IntN(len(odd))]
			}

			var args []Arg
			for _, v := range values {
				args = append(args, Arg{Value: v})
			}
			want, err := call.Apply(args)
			got, ok := special(values)
			if ok != (err == nil && !slices.ContainsFunc(values, row.Value.IsNull)) || ok && got != want {
				t.Fatalf("%s%v gives %v, %v; want %v, %v", name, values, got, ok, want, err)
			}
			checkWithConstants(t, name, values, got, ok)
		}
	}
}
