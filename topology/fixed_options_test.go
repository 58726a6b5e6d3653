package topology

import (
	"testing"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// The test edits the definition of a built-in verb, so it must not be parallel.
func TestTheStateOfAnAggregateDependsOnAFurtherOption(t *testing.T) {
	aggregate := (*dag.Registry)(nil).Find("aggregate")
	options := aggregate.Options
	aggregate.Options = append([]verb.Property{{Name: "fold", Doc: "A later option."}}, options...)
	t.Cleanup(func() { aggregate.Options = options })

	now := compiled(t, func(s *Spec) { s.Operators[1].Args = []verb.Arg{{Name: "fold", Text: "true"}} })
	got := transitionTo(Compare(compiled(t, nil), now, noSameKeys), "per_page").Changes[0]
	if !got.Loses || got.Reason != `fold was absent and is now "true"` {
		t.Error(got)
	}
}
