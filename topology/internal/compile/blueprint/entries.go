package blueprint

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// These elements of the stored operators have a field of the Blueprint in Does, as JSON. Released
// versions refuse unknown fields, but take such an element for a removed operator without state. No
// operator can have these names. A number is the version.
const (
	clocksEntry  = "(event times 1)"
	cutoffsEntry = "(incomplete windows 1)"
	lackingEntry = "(added fields)"
)

// packed returns b in the form that is stored.
func (b *Blueprint) packed() *Blueprint {
	stored := packEntry(b, clocksEntry, b.clocks)
	stored = packEntry(stored, cutoffsEntry, b.Cutoffs)
	return packEntry(stored, lackingEntry, b.lacking) // released versions expect it last
}

// unpack reverses packed.
func (b *Blueprint) unpack() error {
	return errors.Join(
		b.unpackEntry(lackingEntry, "added fields", &b.lacking),
		b.unpackEntry(cutoffsEntry, "incomplete windows", &b.Cutoffs),
		b.unpackEntry(clocksEntry, "event times", &b.clocks),
	)
}

// packEntry returns b with a further element of the stored operators, unless values is empty.
func packEntry[M ~map[string]V, V any](b *Blueprint, name string, values M) *Blueprint {
	if len(values) == 0 {
		return b
	}

	text, _ := json.Marshal(values) // these types always marshal
	packed := *b
	packed.Operators = append(slices.Clip(b.Operators), OperatorBlueprint{Name: name, Does: string(text)})
	return &packed
}

// unpackEntry reverses packEntry. what names the values in an error.
func (b *Blueprint) unpackEntry(name, what string, values any) error {
	i := slices.IndexFunc(b.Operators, func(o OperatorBlueprint) bool { return o.Name == name })
	if i < 0 {
		return nil
	}

	if err := json.Unmarshal([]byte(b.Operators[i].Does), values); err != nil {
		return fmt.Errorf("stored list of %s: %w: %w", what, err, ErrVersion)
	}
	b.Operators = slices.Delete(b.Operators, i, i+1)
	return nil
}
