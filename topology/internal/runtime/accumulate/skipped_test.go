package accumulate

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestTheStoredHeaderOfSkippedAccumulatorsFollowsAnEdit(t *testing.T) {
	r := record.Record{Headers: []record.Header{
		{Key: []byte("skipped accumulators"), Value: []byte("\xffweir internal\x00\x00\x01")}, {Key: []byte("own")},
	}}
	got := CutSkipped(&r).HeaderAfter([]int{1, -1, 0})
	if string(got.Value) != "\xffweir internal\x00\x01\x01\x00" || len(r.Headers) != 1 {
		t.Fatalf("got the header %q, and the record keeps %q", got, r.Headers)
	}
}
