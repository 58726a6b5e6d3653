package ops

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/raftcoord"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// Reformed is the coordination state that an instance has after it forced a new cluster.
type Reformed struct {
	// Attempt is the latest attempt, Committed the last checkpoint known to be committed; 0 for
	// none. Kafka may know of later ones, which the next start finds.
	Attempt   record.Attempt
	Committed record.CheckpointID
}

// Reform forces a new cluster with this instance as its only member, after a majority of the voters
// is permanently lost. The instance must be stopped. Its Raft log is kept, and other instances are
// rejected until their cluster.dir is empty. Reform does not need Kafka, and can be repeated if it
// fails partway.
func Reform(s *settings.Settings) (Reformed, error) {
	c := s.Cluster
	state, err := raftcoord.Recover(raftcoord.RecoverOptions{
		Job: s.Job, Instance: s.Instance, Address: cmp.Or(c.Advertise, c.Listen), Dir: c.Dir, Logger: s.Logger,
	})
	if err != nil {
		return Reformed{}, fmt.Errorf("cluster.dir: %w", err)
	}
	return Reformed{Attempt: state.Attempt, Committed: state.Committed}, nil
}
