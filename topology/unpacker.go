package topology

import (
	"github.com/weirstream/weir/topology/internal/compile/released"
	"github.com/weirstream/weir/topology/verb"
)

// Unpacker makes the entries of one table of a step from the packed lists of a top. One goroutine
// uses it.
type Unpacker interface {
	// Tables returns the operator's table with the lists, and the step's table that Rows makes of it.
	Tables() (lists, rows string)
	// ListOf returns the key of the list from which the entries of a record key are made.
	ListOf(key []byte) []byte
	// Rows visits the entries that one list stands for.
	Rows(list verb.Entry, visit func(verb.Entry) error) error
}

// UnpackerOf returns the Unpacker of a step in a checkpoint with the given number of key groups, and the
// operator that has the lists. It returns nil if the entries of the step need none.
func UnpackerOf(stored *Blueprint, step string, groups int) (_ Unpacker, operator string, err error) {
	unpacker, operator, err := released.Unpacker(stored, step, groups)
	if unpacker == nil {
		return nil, "", err
	}
	return unpacker, operator, nil
}
