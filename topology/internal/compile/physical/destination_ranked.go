package physical

import (
	"encoding/json"
	"strings"

	"github.com/weirstream/weir/topology/internal/runtime/packed"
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
	d.Name = plain + added

	var rows packed.FormerRows
	if json.Unmarshal([]byte(added[len(formerRowsMark):]), &rows) != nil {
		return d, false
	}
	next := d.convert
	d.convert = new(func(stored []byte) ([]byte, error) {
		value, err := rows.Converter()(stored) // subtasks may share d
		if err != nil || next == nil {
			return value, err
		}
		return (*next)(value)
	})
	return d, ok
}
