package blueprint

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Lacking lists, by step, the columns that were added after some of its rows were stored, and that
// no pipeline has read since. The columns of a join begin with "left." or "right.".
type Lacking map[string][]string

// LackingOf returns the columns that the rows stored with b lack.
func LackingOf(b *Blueprint) Lacking { return b.lacking }

// SetLacking sets the result of LackingOf.
func SetLacking(b *Blueprint, l Lacking) { b.lacking = l }

// lackingEntry names the element of the stored operators whose Does is a Lacking as JSON. Released
// versions refuse unknown fields, but take this element for a removed operator without state. No
// operator can have this name.
const lackingEntry = "(added fields)"

// packLacking returns b in the form that is stored.
func (b *Blueprint) packLacking() *Blueprint {
	if len(b.lacking) == 0 {
		return b
	}
	text, _ := json.Marshal(b.lacking) // nothing in it can fail to be written
	packed := *b
	packed.Operators = append(slices.Clip(b.Operators), OperatorBlueprint{Name: lackingEntry, Does: string(text)})
	return &packed
}

// unpackLacking reverses packLacking.
func (b *Blueprint) unpackLacking() error {
	last := len(b.Operators) - 1
	if last < 0 || b.Operators[last].Name != lackingEntry {
		return nil
	}
	if err := json.Unmarshal([]byte(b.Operators[last].Does), &b.lacking); err != nil {
		return fmt.Errorf("stored list of added fields: %w: %w", err, ErrVersion)
	}
	b.Operators = b.Operators[:last]
	return nil
}
