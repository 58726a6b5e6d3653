package barrier

import (
	"fmt"

	"github.com/weirstream/weir/record"
)

// Permit authorizes the commit of one checkpoint's transaction. Only this package creates permits,
// and only when the checkpoint may become visible. Functions that commit require a Permit, so no
// code can bypass that decision. The zero Permit authorizes nothing.
type Permit struct {
	checkpoint record.CheckpointID
	identity   record.Identity
}

// Checkpoint returns the checkpoint that may be committed, 0 for the zero Permit.
func (p Permit) Checkpoint() record.CheckpointID { return p.checkpoint }

// Identity returns the transaction that holds the results of the checkpoint.
func (p Permit) Identity() record.Identity { return p.identity }

// String names the checkpoint and its transaction, for logs.
func (p Permit) String() string {
	return fmt.Sprintf("permit for checkpoint %d in %v", p.checkpoint, p.identity)
}
