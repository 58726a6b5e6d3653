package inspect

import (
	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/steps"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// These helpers word the messages about an edit. A column of a SQL job may have a generated name
// such as sum$9dac62ce8162. A message shows the column's formula instead. That formula may be in
// any step upstream, so the helpers collect all those steps.

// WordingOf returns the Wording that replaces generated names in the messages about a step of b.
func WordingOf(b *blueprint.Blueprint, step string) steps.Wording {
	return steps.NewWording(StepsUpTo(b, step))
}

// StepsUpTo returns the expression trees of a step's owner, and then those of all operators
// upstream.
func StepsUpTo(b *blueprint.Blueprint, step string) (list []*steps.Step) {
	b.Skipping([]string{stepname.Owner(step)}, func(o *blueprint.OperatorBlueprint) bool {
		list = append(list, o.Step)
		return true
	})
	return list
}

// ReplacedWhen says when o no longer has the records that it has stored so far. The result
// completes a sentence such as "the pipeline reads null from them until ...".
func ReplacedWhen(o *blueprint.OperatorBlueprint) string {
	switch o.StateKind {
	case stage.Order:
		return "the watermark has passed those records"
	case stage.Rows:
		return "each key has a new row"
	}
	return "those records have left its state"
}
