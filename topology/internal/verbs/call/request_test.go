package call

import (
	"testing"

	"github.com/weirstream/weir/internal/remote/service"
)

func TestEmptyEventsFillACallToo(t *testing.T) {
	var r request
	for range service.MaxCallBytes / eventOverhead {
		if !r.fits(0) {
			t.Fatalf("only %d events fit", r.count)
		}
	}
	if r.fits(0) {
		t.Errorf("%d events fit", r.count)
	}
}
