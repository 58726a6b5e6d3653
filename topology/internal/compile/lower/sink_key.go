package lower

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/internal/compile/physical"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// A sink with omit_key writes its records without a Kafka key. With key: shop, the orders of one
// shop should still stay together and in order. So the key must choose the partition before it is
// dropped.

// omitKeyStep returns the step for omit_key. A record keeps the key group of its key, so the
// records of one key still go to one partition, in order. The step only marks the record with
// SpareKeySide. The writer then drops the key, unless the topic is compacted and so requires one.
func omitKeyStep(name string) physical.Step {
	build := func(ctx dag.OperatorContext) (verb.Operator, error) {
		omit := func(_ *record.Batch, r *record.Record) (bool, error) {
			if r.Group == record.NoGroup && r.Key != nil {
				r.Group = record.GroupOf(r.Key, ctx.Groups)
			}
			r.Side = physical.SpareKeySide
			return true, nil
		}
		return step.NewEach(verb.Func(omit), ctx.Reject), nil
	}
	return physical.Step{Name: name + ".omit_key", Role: dag.RoleAttributes, Does: "omit the key", New: build}
}
