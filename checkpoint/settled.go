package checkpoint

import "github.com/weirstream/weir/record"

// Settled names the newest checkpoint whose results reflect all input before its positions, except for
// those that wait for the watermark. The zero value means that none is known.
type Settled struct {
	Checkpoint record.CheckpointID `json:"checkpoint"`
	// Positions are those of that checkpoint. Its own manifest leaves them out.
	Positions []record.Position `json:"positions,omitempty"`
}

// LastSettled returns m itself if it is settled, and otherwise an earlier checkpoint. The results of m
// reflect at least the input before the returned positions. Only a job with transactions records this.
func (m *Manifest) LastSettled() Settled {
	switch {
	case m.Written == nil:
		return Settled{}
	case m.Written.Settled.Checkpoint == m.Checkpoint:
		return Settled{Checkpoint: m.Checkpoint, Positions: m.Positions}
	}
	return m.Written.Settled
}
