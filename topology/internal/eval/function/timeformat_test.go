package function

import (
	"testing"
	"time"

	"github.com/ncruces/go-strftime"

	"github.com/weirstream/weir/record"
)

// FuzzTimeFormat compares the numeric directives with the library.
func FuzzTimeFormat(f *testing.F) {
	for _, pattern := range []string{"%F", "%H:%M", "%FT%T.%LZ", "é%Y%m%d%H%M%S%L\xff", "%%F", "%-d.%m.", "%d %b %Y"} {
		for _, ms := range []int64{record.MinTime, record.MaxTime, -1, 0, 1767297570123, 1709164800007} {
			f.Add(pattern, ms, int16(60))
			f.Add(pattern, ms, int16(-90))
		}
	}
	f.Fuzz(func(t *testing.T, pattern string, ms int64, offsetMinutes int16) {
		format, err := compileTimeFormat(pattern)
		if err != nil {
			return
		}
		at := time.UnixMilli(ms).In(time.FixedZone("", 60*int(offsetMinutes)))
		if got, want := string(format.format(at)), strftime.Format(pattern, at); got != want {
			t.Fatalf("%v as %q is %q, want %q", at, pattern, got, want)
		}
	})
}
