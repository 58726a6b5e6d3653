package physical

import (
	"encoding/json"
	"strings"

	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/internal/verbs/join"
)

// formerRowsMark separates a destination from the description of its stored values.
const formerRowsMark = "\nfrom the rows of a former ranking: "

// WithFormerRows returns the name of a destination whose records the former steps of a ranking have made.
func WithFormerRows(name string, rows packed.FormerRows) string {
	described, _ := json.Marshal(rows) // this type always marshals
	return name + formerRowsMark + string(described)
}

// CutFormerRows splits off what WithFormerRows has added to a name.
func CutFormerRows(name string) (plain, added string) {
	plain, _, _ = strings.Cut(name, formerRowsMark)
	return plain, name[len(plain):]
}

// rankedDestination is Destination for the two parts of a result of WithFormerRows.
func (p *Plan) rankedDestination(plain, added string) (d Destination, ok bool) {
	d, ok = p.Destination(plain)
	d.Name, d.former = plain+added, new(packed.FormerRows)
	return d, ok && json.Unmarshal([]byte(added[len(formerRowsMark):]), d.former) == nil
}

// RewriteFormerRows returns the conversion of the records that carry such rows. It belongs to one goroutine.
func RewriteFormerRows(rows packed.FormerRows) keyed.Rewrite {
	switch inputs := rows.Inputs(); rows.Carrier {
	case packed.InRightSide:
		return join.ReshapeEnvelopes(inputs)
	case packed.InUpdate:
		return stage.ReshapeUpdates(inputs[0])
	default:
		return inputs[0].Records(rows.Carrier == packed.InChange)
	}
}
