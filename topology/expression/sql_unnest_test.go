package expression

import (
	"testing"

	"github.com/weirstream/weir/topology/format"
)

func TestTheSourcesOfAnUnnestNeedNoSecret(t *testing.T) {
	scope := NewScope(format.Shape{Format: format.JSON})
	scope.SkipSecrets()
	list, err := scope.Compile(`sql("UNNEST_ROWS(ARRAY[1], FALSE, 'm', hmacSHA256(s::STRING, secretEnv('UNSET_KEY')))")`)
	if err != nil || NewScope(scope.shape).UnnestSources(list)["m"] == nil {
		t.Errorf("the carried column has no source; the error is %v", err)
	}
}
