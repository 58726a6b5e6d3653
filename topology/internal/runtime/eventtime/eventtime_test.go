package eventtime

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/row"
)

func TestParse(t *testing.T) {
	for _, c := range []struct {
		json, unit string
		want       int64
		fails      string
	}{
		{json: `1700000000123`, unit: "ms", want: 1700000000123},
		{json: `1700000000`, unit: "s", want: 1700000000000},
		{json: `1700000000.123`, unit: "s", want: 1700000000123},
		{json: `1.7e12`, unit: "ms", want: 1700000000000},
		{json: `1700000000123999`, unit: "us", want: 1700000000123},
		{json: `1700000000123999999`, unit: "ns", want: 1700000000123},
		{json: `-1`, unit: "us", want: -1},
		{json: `-1`, unit: "ns", want: -1},
		{json: `"1970-01-01T01:00:00.0019+01:00"`, unit: "s", want: 1},
		{json: `"1969-12-31T23:59:59.9995Z"`, unit: "ms", want: -1},
		{json: `1700000000123`, unit: "s", fails: "check time.unit"},
		{json: `9223372036854775807`, unit: "s", fails: "outside the years"},
		{json: `1e300`, unit: "ms", fails: "outside the years"},
		{json: `"2026-01-31 08:00:00"`, unit: "s", want: 1769846400000},
		{json: `"2026-01-31 09:00:00.5+01"`, unit: "ms", want: 1769846400500},
		{json: `"1700000000"`, unit: "s", want: 1700000000000},
		{json: `"1700000000.123"`, unit: "s", want: 1700000000123},
		{json: `"1700000000123999999"`, unit: "ns", want: 1700000000123},
		{json: `"99999999999999999999"`, unit: "ms", fails: "outside the years"},
		{json: `"31.01.2026"`, unit: "ms", fails: "parseTime reads other patterns"},
		{json: `"2026-02-30"`, unit: "ms", fails: "is not a time"},
		{json: `"NaN"`, unit: "ms", fails: "is not a time"},
		{json: `""`, unit: "ms", fails: "is not a time"},
		{json: `true`, unit: "ms", fails: "of type bool"},
		{json: `null`, unit: "ms", fails: "is missing"},
	} {
		v, err := row.FromJSON([]byte(c.json))
		if err != nil {
			t.Fatal(err)
		}
		got, err := Parse(v, c.unit)
		if got != c.want || (err == nil) != (c.fails == "") || err != nil && !strings.Contains(err.Error(), c.fails) {
			t.Errorf("%s in %s: got %d, %v; want %d, %q", c.json, c.unit, got, err, c.want, c.fails)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(int64(1), 1.5, "2026-01-31T08:00:00Z", uint8(0))
	f.Fuzz(func(t *testing.T, n int64, x float64, text string, unit uint8) {
		for _, v := range []row.Value{row.OfInt(n), row.OfFloat(x), row.OfString(text)} {
			if got, err := Parse(v, Units()[unit%4]); err == nil && (got < record.MinTime || got > record.MaxTime) {
				t.Fatalf("%v gives %d", v, got)
			}
		}
	})
}
