package prune

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// KeyChange sets the key of a record, and then prunes its value.
type KeyChange struct {
	Rekey *step.Rekey
	// Prune shares the scan of Rekey.Frame.
	Prune Func
}

// Apply implements step.Func.
func (k *KeyChange) Apply(b *record.Batch, r *record.Record) (bool, error) {
	keep, err := k.Rekey.Apply(b, r)
	if keep {
		r.Value = k.Prune(b, r.Value)
	}
	return keep, err
}
