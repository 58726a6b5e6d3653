package logical

import (
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
)

func TestMayCutFindsEachTimeThatIsCut(t *testing.T) {
	times := &schema.Type{Kind: schema.Timestamp, Scale: 3}
	list := &schema.Type{Kind: schema.List, Element: times}
	for text, want := range map[string]bool{
		`"2026-01-31 13:45:00.1234"`: true, `"2026-01-31T13:45:00.123456789Z"`: true, `"1234567890123456789.1234"`: true,
		`[1.5,"a.b","2026-01-31 13:45:00.123","2026-01-31 13:45:00.1234"]`: true,

		`"2026-01-31 13:45:00.123Z"`: false, `"2026-01-31 13:45:00."`: false, `[12345678901234567890123.12345]`: false,
		`"1.2345"`: false, ``: false,
	} {
		may := MayCut([]byte(text))
		if cut := CutTimes([]byte(text), times) || CutTimes([]byte(text), list); may != want || cut != want {
			t.Errorf("%s may be cut: %t, and is cut: %t; want %t", text, may, cut, want)
		}
	}
}
