package fuse

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// Checked is the function of a sink's encoder that first refuses the rows with certain nulls. A Run
// tests for those nulls in its registers, and leaves a row that has one to the general path.
type Checked interface {
	// Encoder returns the function that gets the valid rows.
	Encoder() step.Func
	// Required returns the indexes of the columns that must not be null.
	Required() []int
	// TakesKey reports whether a key is valid.
	TakesKey(key []byte) bool
	// HoldsErrors reports whether the errors of some rows wait for the checkpoint.
	HoldsErrors() bool
	// Replace cancels such an error for the key of r, which is a valid row that the Run has encoded.
	Replace(r *record.Record)
}

// passesCheck reports whether the row in the registers is valid under a key.
func (r *Run) passesCheck(key []byte) bool {
	for _, x := range r.required {
		if x.Value.IsNull() {
			return false
		}
	}
	return r.check.TakesKey(key)
}
