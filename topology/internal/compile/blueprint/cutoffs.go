package blueprint

import (
	"encoding/json"
	"fmt"
	"slices"
)

// cutoffsEntry names the element of the stored operators whose Does is Blueprint.Cutoffs as JSON.
// Like lackingEntry, it does not stop a release that does not know it. The name has the version.
const cutoffsEntry = "(incomplete windows 1)"

// packCutoffs returns b with its cutoffs in the form that is stored.
func (b *Blueprint) packCutoffs() *Blueprint {
	if len(b.Cutoffs) == 0 {
		return b
	}

	text, _ := json.Marshal(b.Cutoffs) // nothing in it can fail to be written
	packed := *b
	packed.Operators = append(slices.Clip(b.Operators), OperatorBlueprint{Name: cutoffsEntry, Does: string(text)})
	return &packed
}

// unpackCutoffs reverses packCutoffs.
func (b *Blueprint) unpackCutoffs() error {
	i := slices.IndexFunc(b.Operators, func(o OperatorBlueprint) bool { return o.Name == cutoffsEntry })
	if i < 0 {
		return nil
	}

	if err := json.Unmarshal([]byte(b.Operators[i].Does), &b.Cutoffs); err != nil {
		return fmt.Errorf("stored list of incomplete windows: %w: %w", err, ErrVersion)
	}
	b.Operators = slices.Delete(b.Operators, i, i+1)
	return nil
}
