package cli

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/version"
)

func TestVersionPrintsTheNumber(t *testing.T) {
	if _, out, _ := weir(t, "version"); !strings.HasPrefix(out, "weir "+version.Number) {
		t.Errorf("weir version prints %q", out)
	}
}
