package encode

import (
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

// Two keys with the same JSON would overwrite each other in a compacted topic.
func TestKeysOfAnyTypeStayApartInJSON(t *testing.T) {
	for key, want := range map[string]string{
		`a`: `"a"`, `"a"`: `"\"a\""`, `null`: `"null"`, `"null"`: `"\"null\""`, ``: `""`, `""`: `"\"\""`,
		`7`: `7`, `true`: `true`, `[1]`: `[1]`, `[1`: `"[1"`,
	} {
		got, err := appendKeyJSON(nil, []byte(key), &schema.Type{Kind: schema.Any})
		if err != nil || string(got) != want {
			t.Errorf("%s becomes %s (%v), want %s", key, got, err, want)
		}
	}
}

func TestOnlyAnUnlimitedDecimalTakesTheStaticPrecision(t *testing.T) {
	for _, c := range []struct {
		own   schema.Type
		scale int
	}{
		{schema.Type{Kind: schema.Decimal}, 3},
		{schema.Type{Kind: schema.Decimal, Precision: 5, Scale: 1}, 1},
		{schema.Type{Kind: schema.Timestamp, Scale: 6}, 6},
	} {
		if got := withPrecisions(&c.own, &schema.Type{Kind: c.own.Kind, Precision: 9, Scale: 3}); got.Scale != c.scale {
			t.Errorf("%+v gets the scale %d", c, got.Scale)
		}
	}
}
