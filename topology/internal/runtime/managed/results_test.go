package managed

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/userheader"
	"github.com/weirstream/weir/topology/invoke"
)

func TestAResultCannotHaveAnInternalHeader(t *testing.T) {
	for value, want := range map[string]error{"plain": nil, record.InternalPrefix + "x": userheader.ErrReserved} {
		result := invoke.Result{Headers: []record.Header{{Key: []byte("h"), Value: []byte(value)}}}
		if err := (Outputs{}).Check([]invoke.Result{result}); !errors.Is(err, want) {
			t.Errorf("%q: the error is %v, want %v", value, err, want)
		}
	}
}
