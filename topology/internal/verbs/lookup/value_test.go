package lookup

import (
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/topology/row"
)

func TestOnlyTextsAndIntegersAreTimesInAKey(t *testing.T) {
	for _, kind := range []schema.Kind{schema.Date, schema.Timestamp} {
		for text, want := range map[string]bool{`0`: true, `"1970-01-01"`: true, `false`: false, `0.5`: false, `[]`: false} {
			v, err := row.FromJSON([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			if part, ok := appendKeyPart(nil, v, kind); ok != want {
				t.Errorf("%s as %v gives %q, %t", text, kind, part, ok)
			}
		}
	}
}
