package match

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/internal/base/sized"
)

func TestAnEntryThatAnnouncesParkedRunsMustHaveSome(t *testing.T) {
	for _, count := range []int64{0, 1} {
		r := run{first: 1}
		stored := append(appendVarints(nil, 1, 0, 0), parkedMark)
		stored = sized.Append(appendVarints(stored, 5, 5+count, 0), nil)
		stored = r.appendTo(r.appendTo(stored))

		if err := new(entry).decode(stored, 1, 0); errors.Is(err, errCorrupt) != (count == 0) {
			t.Errorf("%d parked runs give %v", count, err)
		}
	}
}
