package physical

import (
	"encoding/json"
	"strings"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// Plans of version 0 pass the rows of a top-N on as JSON objects, or in other wrappers. In later
// versions they are typed rows. A checkpoint with such a plan may have in-flight records in the old
// form. Package released appends a description of that form to the name of their destination. This
// file reads it back, and converts the records at the restore.
//
// A stored {"id":7,"price":30}, for example, becomes the row (7, 30). A destination is the name of
// the step that is to get the records; see destination.go.
//
// ../doc.go defines "in-flight record" and "top".

// formerRowsMark separates a destination from the description of its stored values.
const formerRowsMark = "\nfrom the rows of a former ranking: "

// WithFormerRows appends a JSON description of the old and the new form of the stored records to
// the name of a destination.
func WithFormerRows(name string, rows packed.FormerRows) string {
	described, _ := json.Marshal(rows) // this type always marshals
	return name + formerRowsMark + string(described)
}

// CutFormerRows splits off what WithFormerRows has added to a name.
func CutFormerRows(name string) (plain, added string) {
	plain, _, _ = strings.Cut(name, formerRowsMark)
	return plain, name[len(plain):]
}

// rankedDestination finds the step for in-flight rows of an old top-N. plain and added are the
// results of CutFormerRows. ok is false if the plan lacks the step, or if the rows cannot be
// converted for it.
func (p *Plan) rankedDestination(plain, added string) (d Destination, ok bool) {
	d, ok = p.Destination(plain)
	d.Name, d.former = plain+added, new(packed.FormerRows)
	ok = ok && json.Unmarshal([]byte(added[len(formerRowsMark):]), d.former) == nil
	return d, ok && d.rewriteFormerRows() != nil
}

// enveloper is the verb.State of a join. The step before each side wraps a row in an envelope, and
// ReshapeEnvelopes converts the row inside. rewriteFormerRows tests for this interface. Without it,
// records in an envelope cannot be converted for the step.
type enveloper interface {
	ReshapeEnvelopes(inputs []*keyed.Reshaping) keyed.Rewrite
}

// rewriteFormerRows returns the conversion of the stored records, which belongs to one goroutine.
// It returns nil if the step takes no such records. The Carrier tells what a record has around its
// row, such as the envelope of a join's right side.
func (d *Destination) rewriteFormerRows() keyed.Rewrite {
	switch rows := d.former; rows.Carrier {
	case packed.InRightSide:
		o := d.plan.keyRules.Graph.Operator(d.plan.Steps[d.Target.Index].Owner.Name)
		if state, ok := o.Compiled.State.(enveloper); ok {
			return state.ReshapeEnvelopes(rows.Inputs())
		}
		return nil
	// The row is inside a stage.Update, the message that the steps of a foreign-key join send each
	// other.
	case packed.InUpdate:
		return stage.ReshapeUpdates(rows.Inputs()[0])
	default:
		return rows.Records()
	}
}
