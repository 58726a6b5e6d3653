package deletion

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/record"
)

// Topics and checkpoints store these headers.
func TestTheHeadersKeepTheirForm(t *testing.T) {
	r := Provisional(record.Record{}, "out")
	MarkFailed(&r)
	MarkFailed(&r)

	const want = `[{"" "\xffweir internal\x00row fails"} {"weir.provisional" "out"}]`
	if got := fmt.Sprintf("%q", r.Headers); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestARepeatedTombstoneKeepsItsForm(t *testing.T) {
	r := Repeated(record.Record{}, "out")
	if got := fmt.Sprintf("%q", r.Headers); got != `[{"weir.repeated" "out"}]` || len(Plain(r, "out").Headers) > 0 {
		t.Errorf("got %s, or Plain keeps the header", got)
	}
}

func TestTheTombstoneOfARepairKeepsItsForm(t *testing.T) {
	r := OfRepair(record.Record{}, "out")
	if got := fmt.Sprintf("%q", r.Headers); got != `[{"weir.repair" "out"}]` || len(Plain(r, "out").Headers) > 0 {
		t.Errorf("got %s, or Plain keeps the header", got)
	}
	if !IsOfRepair(&r, "out") || IsOfRepair(&r, "copy") {
		t.Error("the header must count only in its own topic")
	}
}
