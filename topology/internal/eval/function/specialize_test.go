package function

import (
	"math/rand/v2"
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
		got, ok := special(v)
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

func TestMatcherAgreesWithRegexp(t *testing.T) {
	random, taken, replaced := rand.New(rand.NewPCG(1, 2)), 0, 0
	join := func(parts []string, most int) (text string) {
		for range random.IntN(most + 1) {
			text += parts[random.IntN(len(parts))]
		}
		return text
	}
	parts := strings.Fields(`a b ab & ^ $ . | (&|^) ([^&]*) (a|ab)? ([ab]+) .* (.{1,2}) \w*? (?i:A) (b*) ((a)|b) ` +
		`[^é] (|a) \b (?m:$) a+ (?i:a)+ (?s:.) [\s"]`)
	for range 1500 {
		check := specialChecker(t, "regexExtract", row.OfString(join(parts, 4)), row.OfInt(random.Int64N(3)))
		replace := specialChecker(t, "regexReplace", row.OfString(join(parts, 3)), row.OfString(join(parts, 1)))
		for range 20 {
			text := row.OfString(join(strings.Split("aaaaabbbbb&&&Aé\n\"", ""), 9))
			if check(text) {
				taken++
			}
			if replace(text) {
				replaced++
			}
		}
	}
	if min(taken, replaced) < 3000 {
		t.Errorf("the matcher took only %d texts to extract from, and %d to replace in", taken, replaced)
	}
	if specialChecker(t, "regexExtract", row.OfString(`.*.*.*.*.*[bc]`))(row.OfString(strings.Repeat("a", 500))) {
		t.Error("the matcher did not give up")
	}
}

func FuzzMatcher(f *testing.F) {
	f.Add(`(&|^)id=([^&]*)`, "a=1&id=2&b", uint8(2))
	f.Add(`^(\d{2,3})-?(a|bc)?.+$`, "123-bcd", uint8(1))
	f.Fuzz(func(t *testing.T, pattern, text string, group uint8) {
		specialChecker(t, "regexExtract", row.OfString(pattern), row.OfInt(int64(group%3)))(row.OfString(text))
		specialChecker(t, "regexReplace", row.OfString(pattern), row.OfString("-"))(row.OfString(text))
	})
}
