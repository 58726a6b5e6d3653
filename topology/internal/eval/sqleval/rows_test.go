package sqleval

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology/row"
)

func TestElementsAgreeWithEachElement(t *testing.T) {
	var e Elements
	texts := edits(`[{"sku":"a name of some length","price":1.50},null,{"sku":"é","price":[{}]},"]"]`)
	for _, text := range append(texts, "[]", `{"a":1}`, "["+strings.Repeat("1,", len(e.ends))+"2]") {
		collect := func(each func(row.Value, func(row.Value) error) error) (all []row.Value, ok bool) {
			err := each(row.OfString(text), func(v row.Value) error {
				all = append(all, v)
				return nil
			})
			return all, err == nil
		}
		if text == "" {
			continue
		}

		got, ok := collect(e.Each)
		if want, isValid := collect(EachElement); ok != isValid || !slices.Equal(got, want) {
			t.Errorf("%s has the elements %v, want %v", text, got, want)
		}
	}
}
