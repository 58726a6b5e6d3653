package recent

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/admin"
)

func TestExcerpts(t *testing.T) {
	long := strings.Repeat("€", excerptBytes)
	for data, want := range map[string]admin.Excerpt{
		"":     {},
		"\xff": {Text: "/w==", Base64: true, Bytes: 1},
		long:   {Text: long[:excerptBytes/3*3], Bytes: len(long), Truncated: true},
	} {
		if got := Excerpt([]byte(data)); *got != want {
			t.Errorf("got %+v, want %+v", *got, want)
		}
	}
}
