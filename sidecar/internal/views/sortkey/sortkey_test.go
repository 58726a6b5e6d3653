package sortkey

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math/big"
	"regexp"
	"testing"

	"github.com/weirstream/weir/internal/contracts/viewdef"
)

func wantOrder(t *testing.T, kind viewdef.Kind, a, b string, want int) {
	t.Helper()
	x, y := Append(nil, kind, []byte(a)), Append(nil, kind, []byte(b))
	if bytes.Compare(x, y) != want || want != 0 && bytes.HasPrefix(x, y) {
		t.Errorf("%s is %x and %s is %x; want the order %d, and no prefix", a, x, b, y, want)
	}
}

func TestValuesKeepTheirOrder(t *testing.T) {
	for kind, ascending := range map[viewdef.Kind][][]string{
		viewdef.Number: {
			{"null", ""}, {`"-Infinity"`}, {"-1e300"}, {"-1.55"}, {"-1.5", `"-1.50"`}, {"0", "-0.0"}, {"1e-300"},
			{"0.05", "5e-2"}, {"9007199254740992"}, {"9007199254740993"}, {`"Infinity"`}, {`"NaN"`}, {`"other"`},
		},
		viewdef.Timestamp: {
			{`"0001-01-01 00:00:00"`}, {`"2026-01-31 08:00:00"`, `"2026-01-31T09:00:00.000+01:00"`},
			{`"2026-01-31T08:00:00.000000001Z"`}, {`"9999-12-31"`},
		},
		TimeOfDay:    {{`"08:00:00"`, `"08:00:00.000"`}, {`"08:00:00.5"`}, {`"10:00:00"`}},
		Date:         {{`"2026-01-31"`, `"2026-01-31T00:00:00.000Z"`}, {`"2026-02-01"`, `"2026-02-01T00:00:00+01:00"`}},
		viewdef.Bool: {{"false", `"false"`}, {"true"}},
		viewdef.Any:  {{"true"}, {"9"}, {"10"}, {`"10"`}, {`"a"`, `"\u0061"`}, {`"a\u0000"`}, {"[1,2]", "[1, 2]"}},
	} {
		for i, equal := range ascending {
			for j, others := range ascending {
				wantOrder(t, kind, equal[0], others[len(others)-1], cmp.Compare(i, j))
			}
		}
	}
}

func TestDatesAndTimesOfRequestsAreChecked(t *testing.T) {
	for declared, valid := range map[string]string{"DATE": "2026-02-03", "TIME(3)": "08:00:00"} {
		kind := KindOf(viewdef.Column{Type: declared, Kind: viewdef.Text})
		for _, text := range []string{valid, "2026-2-3", "2026-02-03T08:00:00Z", "8", "banana"} {
			if accepted := Parse(kind, text) != nil; accepted != (text == valid) {
				t.Errorf("%s accepts %q: %t", declared, text, accepted)
			}
		}
	}
}

func FuzzNumbers(f *testing.F) {
	f.Add("1e125", "10e125")
	f.Add("-0.001e-124", "-1e-128")
	f.Add("120", "1.20E2")
	small := regexp.MustCompile(`^-?[0-9.]+([eE][+-]?\d{1,3})?$`)
	f.Fuzz(func(t *testing.T, a, b string) {
		if !small.MatchString(a) || !small.MatchString(b) || !json.Valid([]byte("["+a+","+b+"]")) {
			return
		}
		x, _ := new(big.Rat).SetString(a)
		y, _ := new(big.Rat).SetString(b)
		wantOrder(t, viewdef.Number, a, b, x.Cmp(y))
	})
}
