package prune

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// KeyChange is a step that sets the key of a record, and then removes the fields of its value that
// no later step reads.
type KeyChange struct {
	Rekey *step.Rekey
	// Prune must have been made for Rekey.Frame. In a JSON value, it then finds the members to keep
	// with the same scan that finds the members of the key.
	Prune Func
	// Keep names the columns that Prune keeps.
	Keep []string
}

// Apply implements step.Func.
func (k *KeyChange) Apply(b *record.Batch, r *record.Record) (bool, error) {
	keep, err := k.Rekey.Apply(b, r)
	if keep {
		r.Value = k.Prune(b, r.Value)
	}
	return keep, err
}
