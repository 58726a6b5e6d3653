// Package contract holds what all checkpoint stores have in common: their errors, the rules for
// names, and the check of a file against its digest.
package contract

import (
	"errors"
	"fmt"
)

// Errors of a store.
var (
	// ErrExists means that a name is taken by other content. Trying again does not help.
	ErrExists = errors.New("exists with other content")
	// ErrNotFound means that a name is not there.
	ErrNotFound = errors.New("not found in the checkpoint store")
)

// CorruptError means that a file of a checkpoint is missing or is not what was written.
type CorruptError struct {
	// File is its name in the store.
	File  string
	Cause error
}

// Error names the file and the damage. The remedy depends on who needed the file.
func (c *CorruptError) Error() string {
	return fmt.Sprintf("checkpoint file %s is damaged (%v)", c.File, c.Cause)
}

// Unwrap returns the cause.
func (c *CorruptError) Unwrap() error { return c.Cause }
